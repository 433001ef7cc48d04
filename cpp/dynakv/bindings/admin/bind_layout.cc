#include "dynakv/bindings/admin/bind_layout.h"

#include <pybind11/stl.h>

#include <algorithm>
#include <functional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/base/hash.h"
#include "dynakv/bindings/admin/bind_layout_changes.h"
#include "dynakv/bindings/common/bind_errors.h"
#include "dynakv/bindings/common/layout_view.h"
#include "dynakv/bindings/common/results.h"
#include "dynakv/domain/layout/slot_moves.h"
#include "dynakv/domain/object/item_key.h"
#include "dynakv/domain/strong/partition_name.h"
#include "dynakv/protocol/config/options.h"

namespace dynakv {
namespace {

namespace py = pybind11;

constexpr const char* kMemberDoc =
    "One member of a cluster: id, name, address, zone and capacity (1.0 is an ordinary node).";
constexpr const char* kLayoutDoc =
    "An immutable cluster layout: the members, the bucket properties and the placement of keys.";

/// A longer text would fit into a layout, but not into the messages that describe its members.
void check_length(const std::string& field, const std::string& text, std::size_t bytes_max) {
  if (text.size() <= bytes_max) return;
  raise_error(
      {ErrorCode::invalid_argument, "a node's " + field + " has " + std::to_string(text.size()) +
                                        " bytes; use at most " + std::to_string(bytes_max)});
}

Member make_member(const std::string& id, std::string name, std::string address, std::string zone,
                   double capacity) {
  const std::optional<NodeId> parsed = id.empty() ? NodeId{} : parse_node_id(id);
  if (!parsed) {
    raise_error(
        {ErrorCode::invalid_argument, "'" + id + "' is not a node ID; an ID has 32 hex digits"});
  }
  check_length("zone", zone, kNameBytesMax);
  check_length("address", address, kAddressBytesMax);
  Member member;
  member.id = *parsed;
  member.name = std::move(name);
  member.address = std::move(address);
  member.zone = std::move(zone);
  // Every layout refuses a capacity of 0, and says what is allowed.
  const bool is_possible = capacity > 0 && capacity * 100 <= kCapacityPercentMax;
  member.capacity_percent = is_possible ? static_cast<std::uint32_t>(capacity * 100 + 0.5) : 0;
  return member;
}

double capacity_of(const Member& member) { return member.capacity_percent / 100.0; }

py::tuple reduce_member(const Member& member) {
  const py::tuple arguments = py::make_tuple(to_string(member.id), member.name, member.address,
                                             member.zone, capacity_of(member));
  return py::make_tuple(py::type::of<Member>(), arguments);
}

std::shared_ptr<LayoutView> layout_from(const py::bytes& encoded) {
  return std::make_shared<LayoutView>(
      std::make_shared<const Layout>(unwrap(decode_layout(encoded.cast<std::string_view>()))));
}

std::vector<std::string> walk_of(LayoutView& view, const py::bytes& key, std::size_t count_max) {
  const Slot slot = slot_of(token_of_key(key.cast<std::string_view>()));
  std::vector<std::string> names;
  for (const std::uint16_t index : view.ring().walk(slot)) {
    if (names.size() == count_max) break;
    names.push_back(view.layout().find(view.ring().node(index))->name);
  }
  return names;
}

py::dict fields_of(const BucketProperties& properties) {
  py::dict fields;
  for (const auto& [name, text] : to_property_list(properties)) {
    if (name != "quorum") fields[py::str(name)] = text;
  }
  fields["n"] = properties.n;
  fields["sloppy"] = properties.mode == QuorumMode::sloppy;
  if (properties.is_single_partition) fields["single_partition"] = true;
  return fields;
}

py::dict properties_of(const LayoutView& view, const py::bytes& bucket) {
  return fields_of(view.layout().properties_of(bucket.cast<std::string_view>()));
}

/// As they are when the change of N that is under way has ended.
py::dict coming_properties(const LayoutView& view, const py::bytes& bucket) {
  const bool is_switched = view.layout().move.stage == MoveStage::switched;
  const auto name = bucket.cast<std::string_view>();
  return is_switched ? properties_of(view, bucket)
                     : fields_of(view.layout().other_properties_of(name));
}

py::dict slots_owned(LayoutView& view, const py::bytes& bucket) {
  const int n = view.layout().properties_of(bucket.cast<std::string_view>()).n;
  const std::vector<std::uint32_t> counts = view.ring().slots_owned(n);
  py::dict by_name;
  for (std::size_t i = 0; i < counts.size(); ++i) {
    const NodeId& id = view.ring().node(static_cast<std::uint16_t>(i));
    by_name[py::str(view.layout().find(id)->name)] = counts[i];
  }
  return by_name;
}

/// A tuple of names for each slot; one string object for each member, as there are 16,384 tuples.
/// `group_of` returns the member indices that are meant.
py::list names_of_slots(LayoutView& view,
                        const std::function<std::span<const std::uint16_t>(Slot)>& group_of) {
  const Ring& ring = view.ring();
  std::vector<py::str> names;
  for (std::size_t i = 0; i < ring.member_count(); ++i) {
    names.emplace_back(view.layout().find(ring.node(static_cast<std::uint16_t>(i)))->name);
  }
  py::list slots(kSlotCount);
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    const auto group = group_of(static_cast<Slot>(slot));
    py::tuple owners(group.size());
    for (std::size_t i = 0; i < owners.size(); ++i) owners[i] = names[group[i]];
    slots[slot] = std::move(owners);
  }
  return slots;
}

py::list slot_owners(LayoutView& view, const py::bytes& bucket) {
  const auto n =
      static_cast<std::size_t>(view.layout().properties_of(bucket.cast<std::string_view>()).n);
  return names_of_slots(view, [&](Slot slot) {
    const auto walk = view.ring().walk(slot);
    return walk.first(std::min(n, walk.size()));
  });
}

strong::Location location_of(const LayoutView& view, const py::bytes& key,
                             const py::bytes& bucket) {
  const auto keyspace = bucket.cast<std::string_view>();
  return strong::locate(view.layout().properties_of(keyspace), keyspace,
                        key.cast<std::string_view>(), false);
}

py::bytes hashed_key(const LayoutView& view, const py::bytes& key, const py::bytes& bucket) {
  const strong::PartitionName name = location_of(view, key, bucket).partition;
  return {name.has_items() ? split_item_key(name.key).partition_key : BytesView(name.key)};
}

py::tuple stored_name(const LayoutView& view, const py::bytes& key, const py::bytes& bucket) {
  const auto [partition, name] = location_of(view, key, bucket);
  return py::make_tuple(py::bytes(partition.keyspace), py::bytes(partition.key + name));
}

Got stored_got(const LayoutView& view, const std::pair<Bytes, Bytes>& name, Bytes stored,
               std::int64_t wall_ms) {
  const auto& [keyspace, key] = name;
  return got_of_stored(view.layout().properties_of(keyspace).kind, std::move(stored),
                       context_scope(keyspace, key), WallTime{wall_ms});
}

auto owner_names(LayoutView& view, const py::bytes& key, const py::bytes& bucket) {
  const int n = view.layout().properties_of(bucket.cast<std::string_view>()).n;
  return walk_of(view, hashed_key(view, key, bucket), static_cast<std::size_t>(n));
}

py::list other_slot_owners(LayoutView& view, const py::bytes& bucket) {
  const int n = view.layout().other_properties_of(bucket.cast<std::string_view>()).n;
  return names_of_slots(view, [&](Slot slot) { return view.ring().others(slot, n); });
}

std::shared_ptr<LayoutView> make_layout(std::vector<Member> members, const py::dict& defaults,
                                        const py::dict& buckets) {
  GivenProperties given = properties_from(defaults, buckets);
  return std::make_shared<LayoutView>(std::make_shared<const Layout>(
      unwrap(first_layout(std::move(members), given.defaults, std::move(given.buckets)))));
}

std::uint32_t loss_accepted_in(const LayoutView& view, const py::bytes& bucket) {
  return view.layout().properties_of(bucket.cast<std::string_view>()).loss_accepted_at;
}

std::uint64_t cleared_in(const LayoutView& view, const py::bytes& bucket) {
  return to_number(view.layout().clears.version_of(bucket.cast<std::string_view>()));
}

py::dict users_of(const LayoutView& view) {
  py::dict users;
  for (const auto& [name, user] : view.layout().users) {
    py::list rows;
    for (const Grant& grant : user.grants) {
      rows.append(py::make_tuple(right_name(grant.right), py::bytes(grant.buckets)));
    }
    users[py::bytes(name)] = std::move(rows);
  }
  return users;
}

py::dict password_digests_of(const LayoutView& view) {
  py::dict digests;
  for (const auto& [name, user] : view.layout().users) {
    if (!user.password_digest.empty()) digests[py::bytes(name)] = py::bytes(user.password_digest);
  }
  return digests;
}

std::string stage_of(const LayoutView& view) {
  switch (view.layout().move.stage) {
    case MoveStage::settled:
      return idle_members(view.layout()).empty() ? "settled" : "leaving";
    case MoveStage::moving:
      return "moving";
    case MoveStage::switched:
      return "switched";
  }
  return "settled";
}

void bind_member(py::module_& module) {
  py::class_<Member>(module, "Member", py::is_final(), kMemberDoc)
      .def(py::init(&make_member), py::arg("id"), py::arg("name"), py::arg("address"),
           py::arg("zone") = "dc1/r1", py::arg("capacity") = 1.0)
      .def_property_readonly("id", [](const Member& m) { return to_string(m.id); })
      .def_property_readonly("name", [](const Member& m) { return m.name; })
      .def_property_readonly("address", [](const Member& m) { return m.address; })
      .def_property_readonly("zone", [](const Member& m) { return m.zone; })
      .def_property_readonly("capacity", &capacity_of)
      .def(
          "to_fields",
          [](const Member& m) {
            py::dict fields;
            fields["id"] = to_string(m.id);
            fields["name"] = m.name;
            fields["address"] = m.address;
            fields["zone"] = m.zone;
            fields["capacity"] = capacity_of(m);
            return fields;
          },
          "The constructor's arguments, as a dict.")
      .def(
          "__eq__", [](const Member& a, const Member& b) { return a == b; }, py::is_operator())
      .def("__hash__", [](const Member& m) { return static_cast<std::int64_t>(m.id.low >> 2); })
      .def("__reduce__", &reduce_member)
      .def("__repr__",
           [](const Member& m) { return "<Member '" + m.name + "' at " + m.address + ">"; });
}

void bind_state(LayoutClass& layout) {
  layout
      .def_property_readonly(
          "stage", &stage_of,
          "The stage of the slot move. \"settled\": none is in progress; \"moving\": slots are "
          "being copied to their new owners; \"switched\": reads use the new owners; \"leaving\": "
          "members that no longer own slots are about to be removed.")
      .def("cleared_in", &cleared_in, py::arg("bucket"),
           "The version that last cleared or dropped the bucket; 0 if none is recorded.")
      .def("_hashed_key", &hashed_key, py::arg("key"), py::arg("bucket"),
           "What decides the key's slot; all keys of a single-partition bucket share it.")
      .def("_stored_name", &stored_name, py::arg("key"), py::arg("bucket"),
           "The keyspace and key of the key's record.")
      .def("_stored_got", &stored_got, py::arg("name"), py::arg("stored"), py::arg("wall_ms"),
           "What a read of this stored record alone would find.")
      .def("_loss_accepted_in", &loss_accepted_in, py::arg("bucket"))
      .def("users", &users_of, "Each user's rights, and the buckets they apply to.")
      .def("password_digests", &password_digests_of,
           "The password digests of the users that have a password.")
      .def(
          "__eq__",
          [](const LayoutView& a, const LayoutView& b) {
            return digest_of(a.layout()) == digest_of(b.layout());
          },
          py::is_operator())
      .def("__hash__", [](const LayoutView& v) {
        return static_cast<std::int64_t>(digest_of(v.layout()).low >> 2);
      });
}

}  // namespace

PropertyList property_list(const py::dict& given) {
  PropertyList list;
  for (const auto& [name, value] : given) {
    list.emplace_back(name.cast<std::string>(), value.cast<std::string>());
  }
  return list;
}

GivenProperties properties_from(const py::dict& defaults, const py::dict& buckets) {
  GivenProperties given;
  given.defaults = unwrap(apply_properties(BucketProperties{}, property_list(defaults)));
  for (const auto& [name, changes] : buckets) {
    Bytes bucket = name.cast<std::string>();
    Result<BucketProperties> properties =
        apply_properties(given.defaults, property_list(changes.cast<py::dict>()));
    if (!properties) {
      raise_error({properties.error().code,
                   "bucket '" + printable(bucket) + "': " + properties.error().message});
    }
    unwrap(validate_bucket_name(bucket));
    given.buckets.emplace(std::move(bucket), *properties);
  }
  return given;
}

void bind_layout(py::module_& module) {
  bind_member(module);
  LayoutClass layout(module, "Layout", py::is_final(), kLayoutDoc);
  bind_state(layout);
  bind_layout_changes(module, layout);
  layout
      .def(py::init(&make_layout), py::arg("members"), py::arg("defaults") = py::dict(),
           py::arg("buckets") = py::dict(),
           "The layout that a new cluster of these members would have.")
      .def_property_readonly("version",
                             [](const LayoutView& v) { return to_number(v.layout().version); })
      .def_property_readonly("cluster",
                             [](const LayoutView& v) { return to_string(v.layout().cluster); })
      .def_property_readonly(
          "members", [](const LayoutView& v) { return py::tuple(py::cast(v.layout().members)); })
      .def_property_readonly("buckets",
                             [](const LayoutView& v) {
                               py::list names;
                               for (const auto& [name, properties] : v.layout().buckets) {
                                 if (name != kOtherBuckets) names.append(py::str(name));
                               }
                               return py::tuple(names);
                             })
      .def("properties", &properties_of, py::arg("bucket") = py::bytes("default"),
           "n, r, w, conflict, sloppy and read_repair of a bucket.")
      .def("coming_properties", &coming_properties, py::arg("bucket") = py::bytes("default"),
           "A bucket's properties after the change of n in progress has finished.")
      .def(
          "slot",
          [](const LayoutView&, const py::bytes& key) {
            return to_number(slot_of(token_of_key(key.cast<std::string_view>())));
          },
          py::arg("key"), "The ring slot that a key hashes to.")
      .def(
          "walk", [](LayoutView& v, const py::bytes& key) { return walk_of(v, key, kWalkLength); },
          py::arg("key"),
          "The preference list of a key, as node names: owners first, then fallbacks.")
      .def("owners", &owner_names, py::arg("key"), py::arg("bucket") = py::bytes("default"),
           "The names of a key's owners, in order of preference.")
      .def("slot_owners", &slot_owners, py::arg("bucket") = py::bytes("default"),
           "For each slot, the names of its owners, in order of preference.")
      .def("other_slot_owners", &other_slot_owners, py::arg("bucket") = py::bytes("default"),
           "For each slot, the additional owners that receive writes during a move: the new owners "
           "while \"moving\", the previous owners while \"switched\", and otherwise none.")
      .def("slots_owned", &slots_owned, py::arg("bucket") = py::bytes("default"),
           "For each member, the number of slots that it holds a replica of.")
      .def(py::pickle([](const LayoutView& v) { return py::bytes(encode_layout(v.layout())); },
                      &layout_from))
      .def("__repr__", [](const LayoutView& v) {
        return "<Layout version " + std::to_string(to_number(v.layout().version)) + ", " +
               std::to_string(v.layout().members.size()) + " members>";
      });
  module.def(
      "check_properties",
      [](const py::dict& defaults, const py::dict& buckets, std::size_t member_count) {
        const GivenProperties given = properties_from(defaults, buckets);
        unwrap(validate(given.defaults, member_count));
        for (const auto& [name, properties] : given.buckets) {
          unwrap(validate(properties, member_count));
        }
      },
      py::arg("defaults"), py::arg("buckets"), py::arg("member_count"));
}

}  // namespace dynakv
