#include "dynakv/domain/layout/bucket_indexes.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "dynakv/base/shell_word.h"
#include "dynakv/domain/index/index_canary.h"
#include "dynakv/domain/index/json_fields.h"
#include "dynakv/domain/layout/next_layout.h"

namespace dynakv {
namespace {

static_assert(kBucketIndexesMax * kIndexFieldsMax <= kFieldsAtOnceMax);

constexpr std::size_t kListedIndexBytesMin = 3;

std::uint64_t index_id(const Layout& layout, std::size_t position) {
  return to_number(layout.version) * kBucketIndexesMax + position;
}

/// Why the layout cannot have its indexes of this bucket; empty if it can.
std::string obstacle_to_indexes(const Layout& layout, BytesView bucket) {
  const BucketProperties& properties = layout.properties_of(bucket);
  if (properties.kind == ObjectKind::crdt) {
    return "a crdt bucket cannot have an index, because its merged values may be on no replica";
  }
  if (properties.is_single_partition) return "a single-partition bucket cannot have an index";
  if (indexes_of(layout, bucket).size() > kBucketIndexesMax) return "it can have at most 8 indexes";
  std::size_t count = 0;
  for (const auto& [name, indexes] : layout.indexes) count += indexes.size();
  return count > kIndexCountMax ? "a cluster can have at most 256 indexes" : "";
}

}  // namespace

std::span<const BucketIndex> indexes_of(const Layout& layout, BytesView bucket) {
  const auto at = layout.indexes.find(bucket);
  return at == layout.indexes.end() ? std::span<const BucketIndex>() : at->second;
}

const BucketIndex* find_index(const Layout& layout, BytesView bucket, BytesView name) {
  const auto indexes = indexes_of(layout, bucket);
  const auto at = std::ranges::find(indexes, name, &BucketIndex::name);
  return at == indexes.end() ? nullptr : &*at;
}

Error no_index_error(const Layout& layout, BytesView bucket, BytesView name) {
  std::string text = title_of_bucket(bucket) + " has no index '" + printable(name) + "'";
  const char* separator = " (it has '";
  for (const BucketIndex& index : indexes_of(layout, bucket)) {
    text += std::exchange(separator, "', '") + printable(index.name);
  }
  if (layout.indexes.contains(bucket)) text += "')";
  return {ErrorCode::invalid_argument, text + "; create it with: dynakv index create " +
                                           shell_word(printable(bucket, kBucketNameBytesMax)) +
                                           " " + shell_word(printable(name, kIndexNameBytesMax))};
}

Result<Layout> with_index(const Layout& parent, const Bytes& bucket, BytesView definition) {
  if (const Status valid = validate_bucket_name(bucket); !valid) return fail(valid.error());
  const auto index = parse_index(definition);
  if (!index) return fail(index.error());
  const auto refusal = [&](const std::string& reason) {
    return fail(ErrorCode::invalid_argument, title_of_bucket(bucket) + ": " + reason);
  };
  if (find_index(parent, bucket, index->name) != nullptr) return refusal("it has that index");
  Layout next = successor_of(parent);
  if (next.buckets.try_emplace(bucket, parent.defaults()).second) {
    if (const Status valid = check_next(parent, next); !valid) return fail(valid.error());
  }
  std::vector<BucketIndex>& indexes = next.indexes[bucket];
  indexes.push_back({index_id(next, indexes.size()), index->name});
  const std::string obstacle = obstacle_to_indexes(next, bucket);
  if (!obstacle.empty()) return refusal(obstacle);
  return next;
}

Result<Layout> without_index(const Layout& parent, const Bytes& bucket, BytesView definition) {
  const auto index = parse_index(definition);
  if (!index) return fail(index.error());
  const BucketIndex* dropped = find_index(parent, bucket, index->name);
  if (dropped == nullptr) return fail(no_index_error(parent, bucket, index->name));
  Layout next = successor_of(parent);
  std::erase(next.indexes[bucket], *dropped);
  if (next.indexes[bucket].empty()) next.indexes.erase(bucket);
  return next;
}

Status check_index_change(const Layout& parent, const Layout& next) {
  for (const bool is_created : {true, false}) {
    const Layout& other = is_created ? parent : next;
    for (const auto& [bucket, indexes] : (is_created ? next : parent).indexes) {
      for (const BucketIndex& index : indexes) {
        if (find_index(other, bucket, index.name) != nullptr) continue;
        const auto allowed = (is_created ? with_index : without_index)(parent, bucket, index.name);
        if (!allowed) return fail(allowed.error());
        if (have_same_digest(*allowed, next)) return {};
        return fail(ErrorCode::invalid_argument,
                    "a layout that creates or drops an index must change nothing else");
      }
    }
  }
  return fail(ErrorCode::invalid_argument, "an index keeps its ID until its bucket is cleared");
}

void restart_indexes(BytesView bucket, Layout& next) {
  const auto at = next.indexes.find(bucket);
  if (at == next.indexes.end() || canary(IndexCanary::clear_keeps_id)) return;
  for (std::size_t i = 0; i < at->second.size(); ++i) at->second[i].id = index_id(next, i);
}

void write_indexes(const Layout& layout, ByteWriter& out) {
  out.varint(layout.indexes.size());
  for (const auto& [bucket, indexes] : layout.indexes) {
    out.string(bucket);
    out.varint(indexes.size());
    for (const BucketIndex& index : indexes) {
      out.varint(index.id);
      out.string(index.name);
    }
  }
}

void read_indexes(ByteReader& in, Layout& layout) {
  std::set<std::uint64_t> ids;
  BytesView last;
  for (std::size_t left = in.count(kListedIndexBytesMin); left > 0 && in.ok(); --left) {
    const BytesView bucket = in.string();
    const std::size_t count = in.count(kListedIndexBytesMin);
    if (bucket <= last || !layout.buckets.contains(bucket) || count == 0 ||
        count > kBucketIndexesMax) {
      return in.refuse();
    }
    for (std::size_t i = 0; i < count; ++i) {
      const std::uint64_t id = in.varint();
      const BytesView name = in.string();
      const auto index = parse_index(name);
      if (!index || index->name != name || find_index(layout, bucket, name) != nullptr ||
          id / kBucketIndexesMax > to_number(layout.version) || !ids.insert(id).second) {
        return in.refuse();
      }
      layout.indexes[Bytes(bucket)].push_back({id, Bytes(name)});
    }
    if (!obstacle_to_indexes(layout, bucket).empty()) in.refuse();
    last = bucket;
  }
}

}  // namespace dynakv
