// The ordered map of one container (domain/strong/container_header.h), whether it is packed or not.
// Fields, List, SortedSet and Stream give its records their meaning.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>

#include "dynakv/base/result.h"
#include "dynakv/domain/strong/container_header.h"
#include "dynakv/protocol/containers/records.h"

namespace dynakv::strong {

/// The error for a container with fewer elements than its header counts.
Error missing_elements_error();

class Container {
 public:
  /// Returns false to end the scan. It must not write.
  using Visitor = std::function<bool(BytesView name, BytesView value)>;

  /// An empty one. The records must outlive it.
  Container(Records& records, DataType type);
  /// Nothing if the header is malformed.
  static std::optional<Container> decode(Records& records, BytesView header);

  DataType type() const { return header_.type; }
  std::size_t size() const { return header_.count; }
  /// Whether it makes a key.
  bool exists() const {
    return size() > 0 || (type() == DataType::stream && !header_.high.empty());
  }
  const ContainerHeader& header() const { return header_; }
  ContainerHeader& change_header();
  bool is_packed() const { return header_.id.empty(); }
  bool is_changed() const { return is_changed_; }
  bool has_grown() const { return header_.bytes > stored_bytes_; }
  /// A record that the header counts was not found, so the command must fail.
  void note_gap() { has_gap_ = true; }
  bool has_gap() const { return has_gap_; }
  /// Its content so far is what the key holds already.
  void forget_changes() {
    is_changed_ = false;
    stored_bytes_ = header_.bytes;
  }

  /// Valid until the next write.
  std::optional<BytesView> get(BytesView name);
  /// Returns whether the record is new.
  bool put(BytesView name, BytesView value);
  /// Lowers the count of elements.
  void uncount(std::uint64_t count);
  /// Returns whether the record existed.
  bool erase(BytesView name);
  void scan(const NameRange& range, const Visitor& visit);
  /// See Records::skip(). REQUIRES: the range has both bounds.
  std::size_t skip(NameRange& range, std::size_t count);
  std::size_t count(NameRange range) { return skip(range, SIZE_MAX); }
  /// False, and the operation fails, if it may not change this many stored records.
  bool may_change(std::size_t record_count);
  /// The bound of the range, in its direction, moved past some of the tombstones there.
  Bytes skip_tombstones(const NameRange& range);
  /// Removes all records at once.
  void clear();
  /// Replaces all records by those of another container. REQUIRES: this one is packed.
  void copy_from(Container& source);

  /// Returns the header to store, and invalidates the container.
  Bytes finish();

 private:
  Bytes record_name(BytesView name) const;
  NameRange record_names(const NameRange& range) const;
  /// Packs a small container that has many tombstones, which every scan would have to pass while a
  /// member is down.
  void compact();
  void spread();

  Records* records_;
  ContainerHeader header_;
  std::map<Bytes, Bytes, std::less<>> packed_;
  bool is_changed_ = false;
  bool has_gap_ = false;
  std::uint64_t stored_bytes_ = 0;
};

}  // namespace dynakv::strong
