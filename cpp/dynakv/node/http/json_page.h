// The pages of the monitoring port that are JSON. Their strings must be ASCII; see as_ascii().
#pragma once

#include <nlohmann/json.hpp>

#include "dynakv/node/http/http_pages.h"

namespace dynakv {

using PageJson = nlohmann::ordered_json;

inline HttpAnswer json_page(const PageJson& document) {
  return {200, document.dump(1) + "\n", "application/json"};
}

}  // namespace dynakv
