// What the sources for Linux and macOS share.
#pragma once

#include <sys/resource.h>
#include <sys/socket.h>

#include <clocale>

#include "dynakv/adapters/system/os.h"

namespace dynakv::os {

inline void set_number(Socket socket, int level, int name, int value) {
  (void)::setsockopt(static_cast<int>(socket), level, name, &value, sizeof(value));
}

inline double in_seconds(const timeval& time) {
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
}

inline locale_t c_locale() {
  static const locale_t kLocale = ::newlocale(LC_ALL_MASK, "C", nullptr);
  return kLocale;
}

}  // namespace dynakv::os
