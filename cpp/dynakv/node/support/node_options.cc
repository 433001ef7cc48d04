#include "dynakv/node/support/node_options.h"

#include "dynakv/adapters/asio/asio_transport.h"
#include "dynakv/adapters/wire/wire_codec.h"
#include "dynakv/domain/layout/layout.h"

namespace dynakv {

Status validate(const NodeOptions& options) {
  const auto invalid = [](const std::string& text) {
    return fail(ErrorCode::invalid_argument, text);
  };
  if (options.name.empty() || options.name.size() > kNameBytesMax) {
    return invalid("a node name must have 1 to " + std::to_string(kNameBytesMax) + " bytes");
  }
  if (options.data_dir.empty() && options.storage == StorageKind::rocksdb) {
    return invalid("a node on RocksDB needs a data directory");
  }
  if (const Status valid = validate_address(options.listen); !valid) return valid;
  if (!options.http.empty()) {
    if (const Status valid = validate_address(options.http); !valid) return valid;
  }
  if (options.http_api && options.http.empty()) {
    return invalid("http_api needs an HTTP port; set http to an address");
  }
  if (!options.resp.empty()) {
    if (Status valid = validate_address(options.resp); !valid) return valid;
  }
  if (!options.advertise.empty()) {
    if (const Status valid = validate_advertised(options.advertise); !valid) return valid;
  }
  if (options.advertise.size() > kAddressBytesMax || options.listen.size() > kAddressBytesMax) {
    return invalid("an address must have at most " + std::to_string(kAddressBytesMax) + " bytes");
  }
  if (options.contact_points.size() > kMemberCountMax) {
    return invalid("the limit is " + std::to_string(kMemberCountMax) + " contact points");
  }
  for (const std::string& address : options.contact_points) {
    if (const Status valid = validate_dialled(address); !valid) return valid;
    if (address.size() > kAddressBytesMax) {
      return invalid("an address must have at most " + std::to_string(kAddressBytesMax) + " bytes");
    }
  }
  if (options.first_cluster) {
    for (const Member& member : options.first_cluster->members) {
      if (Status valid = validate_advertised(member.address); !valid) return valid;
    }
  }
  if (options.zone.empty() || options.zone.size() > kNameBytesMax) {
    return invalid("a zone must have 1 to " + std::to_string(kNameBytesMax) + " bytes");
  }
  if (options.capacity_percent == 0 || options.capacity_percent > kCapacityPercentMax) {
    return invalid("capacity must be 1 to " + std::to_string(kCapacityPercentMax) + " percent");
  }
  if (options.memtable_bytes < (1u << 20)) return invalid("memtable_bytes must be at least 1 MiB");
  if (options.compaction_rate_max != 0 && options.compaction_rate_max < kCompactionRateMin) {
    return invalid("compaction_rate_max must be 0 (unlimited) or at least " +
                   std::to_string(kCompactionRateMin) + " bytes per second");
  }
  if (options.connection_count_max == 0) return invalid("connection_count_max must be at least 1");
  if (options.handshake_timeout <= Duration{}) return invalid("handshake_timeout must be positive");
  if (options.output_bytes_max < 2 * kFrameBodyBytesMax) {
    return invalid("output_bytes_max must be at least " + std::to_string(2 * kFrameBodyBytesMax) +
                   " bytes, the size of two maximum-size frames");
  }
  if (options.output_stall_timeout <= Duration{})
    return invalid("output_stall_timeout must be positive");
  if (options.unsynced_effect_count_max == 0 || options.unsynced_bytes_max == 0) {
    return invalid("unsynced_effect_count_max and unsynced_bytes_max must be at least 1");
  }
  if (!options.link_faults.empty() && !options.development) {
    return invalid("link faults require the option development");
  }
  return validate(options.protocol);
}

std::string backup_directory(const NodeOptions& options) {
  return options.backup_dir.empty() ? options.data_dir + "/backups" : options.backup_dir;
}

std::string store_directory(const std::string& data_dir) { return data_dir + "/db"; }

}  // namespace dynakv
