// The query parameters of a request to the HTTP API. Invalid ones are thrown as RequestFailed.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "dynakv/protocol/client/client_operations.h"

namespace dynakv::api {

inline constexpr std::uint32_t kPageSizeMax = 1000;
inline constexpr int kTimeoutSecondsMax = 25;

class Query {
 public:
  /// `allowed` are the names that the route takes, each between two spaces.
  Query(BytesView text, std::string_view allowed);

  std::optional<Bytes> find(const char* name) const;
  /// Empty if it is not given.
  Bytes bytes(const char* name) const { return find(name).value_or(""); }
  bool flag(const char* name) const;
  std::optional<double> number(const char* name) const;
  /// `limit`.
  std::uint32_t page_size() const;
  std::optional<Duration> timeout() const;
  /// `sloppy`, `timeout`, and the quorum with this name.
  OperationOptions options(const char* quorum) const;
  /// The same for a key that the client has named, whose sloppy read one owner may answer if it
  /// has a value.
  OperationOptions key_options(const char* quorum) const;

  /// This query with one parameter replaced, from its question mark on.
  std::string with(const char* name, BytesView value) const;

 private:
  std::map<std::string, Bytes, std::less<>> values_;
};

}  // namespace dynakv::api
