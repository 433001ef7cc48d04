#include "dynakv/domain/bucket/bucket.h"

#include <algorithm>
#include <charconv>

#include "dynakv/domain/object/item_key.h"
#include "dynakv/domain/object/object_kinds.h"

namespace dynakv {
namespace {

Result<int> parse_count(const std::string& name, const std::string& text) {
  int count = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), count);
  if (error != std::errc{} || end != text.data() + text.size() || count < 1 ||
      count > kReplicasMax) {
    return fail(ErrorCode::invalid_argument, name + " is '" + text + "'; use a number from 1 to " +
                                                 std::to_string(kReplicasMax));
  }
  return count;
}

Result<QuorumSize> parse_quorum(const std::string& name, const std::string& text) {
  if (text == "quorum") return QuorumSize::majority();
  if (text == "all") return QuorumSize::all();
  if (text == "local_quorum" || text == "each_quorum") {
    return fail(ErrorCode::invalid_argument,
                name + " of a bucket cannot be \"" + text +
                    "\", because the set of datacenters can change; pass it with each request, or "
                    "set it as a client default");
  }
  const Result<int> count = parse_count(name, text);
  if (!count) {
    return fail(ErrorCode::invalid_argument, count.error().message + ", \"quorum\" or \"all\"");
  }
  return QuorumSize::count(static_cast<std::int16_t>(*count));
}

Result<ReadRepair> parse_read_repair(const std::string& text) {
  if (text == "off") return ReadRepair::off;
  if (text == "background") return ReadRepair::background;
  if (text == "blocking") return ReadRepair::blocking;
  return fail(ErrorCode::invalid_argument,
              "read_repair is '" + text + "'; use 'off', 'background' or 'blocking'");
}

Result<std::uint64_t> parse_feed(const std::string& text) {
  if (text == "off") return 0;
  std::uint32_t count = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), count);
  const std::string_view unit(*end == ' ' ? end + 1 : end, text.data() + text.size());
  const std::uint64_t bytes = std::uint64_t{count} << (unit == "GiB" ? 30U : 20U);
  if (error != std::errc{} || (unit != "MiB" && unit != "GiB") || bytes < kFeedBytesMin ||
      bytes > kFeedBytesMax) {
    return fail(
        ErrorCode::invalid_argument,
        "feed is '" + printable(text) + "'; use a size from \"1MiB\" to \"64GiB\", or \"off\"");
  }
  return bytes;
}

std::string text_of_feed(std::uint64_t bytes) {
  const std::uint64_t mebibytes = bytes >> 20U;
  return mebibytes % 1024 == 0 ? std::to_string(mebibytes / 1024) + "GiB"
                               : std::to_string(mebibytes) + "MiB";
}

const char* text_of(ReadRepair mode) {
  switch (mode) {
    case ReadRepair::off:
      return "off";
    case ReadRepair::blocking:
      return "blocking";
    case ReadRepair::bucket_default:
    case ReadRepair::background:
      break;
  }
  return "background";
}

bool has_overlapping_quorums(const BucketProperties& bucket) {
  return bucket.r.count_of(bucket.n) + bucket.w.count_of(bucket.n) > bucket.n;
}

/// Replaces an inherited number that was chosen for another N, and does not suit this one.
void adapt_quorums(const BucketProperties& before, const PropertyList& changes,
                   BucketProperties& after) {
  if (after.n == before.n) return;
  const bool loses_overlap = has_overlapping_quorums(before) && !has_overlapping_quorums(after);
  const auto adapt = [&](const char* name, QuorumSize& size) {
    const bool is_stated = std::ranges::count(changes, name, &PropertyList::value_type::first) > 0;
    if (!is_stated && (loses_overlap || size.number() > after.n)) size = QuorumSize::majority();
  };
  adapt("r", after.r);
  adapt("w", after.w);
}

}  // namespace

Result<BucketProperties> apply_properties(BucketProperties base, const PropertyList& changes) {
  const BucketProperties before = base;
  for (const auto& [name, value] : changes) {
    if (name == "n") {
      const Result<int> count = parse_count(name, value);
      if (!count) return fail(count.error());
      base.n = *count;
    } else if (name == "r" || name == "w") {
      const Result<QuorumSize> size = parse_quorum(name, value);
      if (!size) return fail(size.error());
      (name == "r" ? base.r : base.w) = *size;
    } else if (name == "conflict") {
      const auto kind = object_kind_named(value);
      if (!kind) {
        return fail(ErrorCode::invalid_argument,
                    "conflict is '" + value + "'; use " + object_kind_names());
      }
      base.kind = *kind;
    } else if (name == "quorum") {
      if (value != "sloppy" && value != "strict") {
        return fail(ErrorCode::invalid_argument,
                    "quorum is '" + value + "'; use 'sloppy' or 'strict'");
      }
      base.mode = value == "sloppy" ? QuorumMode::sloppy : QuorumMode::strict;
    } else if (name == "read_repair") {
      const Result<ReadRepair> mode = parse_read_repair(value);
      if (!mode) return fail(mode.error());
      base.read_repair = *mode;
    } else if (name == "single_partition") {
      if (value != "true" && value != "false") {
        return fail(ErrorCode::invalid_argument,
                    "single_partition is '" + value + "'; use true or false");
      }
      base.is_single_partition = value == "true";
    } else if (name == "feed") {
      const Result<std::uint64_t> bytes = parse_feed(value);
      if (!bytes) return fail(bytes.error());
      base.feed_bytes = *bytes;
    } else {
      return fail(ErrorCode::invalid_argument,
                  "unknown bucket property '" + name +
                      "'; use n, r, w, conflict, quorum, read_repair, single_partition or feed");
    }
  }
  adapt_quorums(before, changes, base);
  if (base.is_strong()) {
    base.r = base.w = QuorumSize::majority();
    base.mode = QuorumMode::strict;
  } else {
    base.loss_accepted_at = 0;
  }
  return base;
}

Status validate(const BucketProperties& properties, std::size_t member_count) {
  if (properties.n < 1 || properties.n > kReplicasMax) {
    return fail(ErrorCode::invalid_argument, "n is " + std::to_string(properties.n) +
                                                 "; use 1 to " + std::to_string(kReplicasMax));
  }
  if (static_cast<std::size_t>(properties.n) > member_count) {
    return fail(ErrorCode::invalid_argument, "N=" + std::to_string(properties.n) +
                                                 " requires that many nodes, but the cluster has " +
                                                 std::to_string(member_count) +
                                                 "; add nodes or lower n");
  }
  if (properties.is_single_partition && !properties.is_strong()) {
    return fail(ErrorCode::invalid_argument, "single_partition requires conflict='strong'");
  }
  if (properties.has_feed() && properties.is_single_partition) {
    return fail(ErrorCode::invalid_argument, "a single-partition bucket cannot have a feed");
  }
  if (properties.has_feed() &&
      (properties.feed_bytes % kFeedBytesMin != 0 || properties.feed_bytes > kFeedBytesMax)) {
    return fail(ErrorCode::invalid_argument, "feed must be from 1 MiB to 64 GiB, or \"off\"");
  }
  if (properties.r.is_default() || properties.w.is_default()) {
    return fail(ErrorCode::invalid_argument,
                "a bucket's r and w define the default, so they cannot be \"default\"; use 1 to " +
                    std::to_string(properties.n) + ", \"quorum\" or \"all\"");
  }
  if (properties.r.is_by_datacenter() || properties.w.is_by_datacenter()) {
    return fail(ErrorCode::invalid_argument, "a bucket's r and w cannot be per-datacenter quorums");
  }
  const Result<int> r = properties.r.resolve(properties.n);
  if (!r) return fail(r.error().code, "r: " + r.error().message);
  const Result<int> w = properties.w.resolve(properties.n);
  if (!w) return fail(w.error().code, "w: " + w.error().message);
  return {};
}

PropertyList to_property_list(const BucketProperties& properties) {
  PropertyList list{{"n", std::to_string(properties.n)},
                    {"r", properties.r.text()},
                    {"w", properties.w.text()},
                    {"conflict", std::string(traits_of(properties.kind).name)},
                    {"quorum", properties.mode == QuorumMode::strict ? "strict" : "sloppy"},
                    {"read_repair", text_of(properties.read_repair)}};
  if (properties.is_single_partition) list.emplace_back("single_partition", "true");
  if (properties.has_feed()) list.emplace_back("feed", text_of_feed(properties.feed_bytes));
  return list;
}

Status validate_bucket_name(BytesView name) {
  if (name.empty() || name.size() > kBucketNameBytesMax) {
    return fail(ErrorCode::invalid_argument,
                "a bucket name must have 1 to " + std::to_string(kBucketNameBytesMax) +
                    " bytes; this one has " + std::to_string(name.size()));
  }
  if (is_item_keyspace(name)) {
    return fail(ErrorCode::invalid_argument, "a bucket name must not end with the byte 0xff");
  }
  return {};
}

Status validate_listed_name(BytesView name) {
  return name == kOtherBuckets ? Status() : validate_bucket_name(name);
}

std::string title_of_bucket(BytesView name) {
  if (name == kOtherBuckets) return "the defaults";
  return "bucket '" + printable(bucket_of_keyspace(name), kBucketNameBytesMax) + "'";
}

}  // namespace dynakv
