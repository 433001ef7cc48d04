#include "dynakv/bindings/admin/bind_layout_changes.h"

#include <pybind11/stl.h>

#include <string>
#include <utility>
#include <vector>

#include "dynakv/bindings/admin/bind_layout.h"
#include "dynakv/bindings/common/bind_errors.h"
#include "dynakv/domain/layout/bucket_clears.h"
#include "dynakv/domain/layout/bucket_copies.h"
#include "dynakv/domain/layout/bucket_indexes.h"
#include "dynakv/domain/layout/dead_members.h"
#include "dynakv/domain/layout/next_layout.h"
#include "dynakv/domain/layout/plan_report.h"
#include "dynakv/domain/layout/shares.h"
#include "dynakv/domain/layout/slot_moves.h"

namespace dynakv {
namespace {

namespace py = pybind11;

std::shared_ptr<LayoutView> view_of_next(Result<Layout> next) {
  return std::make_shared<LayoutView>(std::make_shared<const Layout>(unwrap(std::move(next))));
}

std::shared_ptr<LayoutView> change_bucket(const LayoutView& view, const py::bytes& bucket,
                                          const py::dict& changes, std::optional<bool> has_keys) {
  const Layout& layout = view.layout();
  const Bytes name = bucket.cast<std::string>();
  const BucketProperties& before = layout.properties_of(name);
  const BucketProperties wanted = unwrap(apply_properties(before, property_list(changes)));
  const bool must_copy = has_keys == true && wanted.n != before.n;
  auto next = must_copy ? with_copies(layout, name, wanted)
                        : with_bucket(layout, name, wanted, has_keys == false);
  return view_of_next(std::move(next));
}

std::shared_ptr<LayoutView> clear_bucket(const LayoutView& view, const py::bytes& bucket, bool drop,
                                         std::uint64_t known_to_all) {
  const ClearRequest request{bucket.cast<std::string>(), drop,
                             static_cast<LayoutVersion>(known_to_all)};
  return view_of_next(with_clear(view.layout(), request));
}

std::shared_ptr<LayoutView> change_index(const LayoutView& view, const Bytes& bucket,
                                         const Bytes& index, bool exists) {
  return view_of_next((exists ? with_index : without_index)(view.layout(), bucket, index));
}

std::vector<std::string> index_names(const LayoutView& view, const Bytes& bucket) {
  std::vector<std::string> names;
  for (const BucketIndex& index : indexes_of(view.layout(), bucket)) names.push_back(index.name);
  return names;
}

std::shared_ptr<LayoutView> accept_loss(const LayoutView& view, const py::bytes& bucket) {
  return view_of_next(with_accepted_loss(view.layout(), bucket.cast<std::string>()));
}

/// Rights by name, with the buckets that they are for.
using Grants = std::vector<std::pair<std::string, py::bytes>>;

std::shared_ptr<LayoutView> change_user(const LayoutView& view, const py::bytes& user,
                                        const Grants& given) {
  std::vector<Grant> grants;
  for (const auto& [name, buckets] : given) {
    const auto right = find_right(name);
    if (!right) {
      raise_error({ErrorCode::invalid_argument,
                   "'" + name + "' is not a valid right; use read, write, script or admin"});
    }
    grants.push_back({*right, buckets.cast<std::string>()});
  }
  auto next = with_user(view.layout(), user.cast<std::string>(), std::move(grants));
  return view_of_next(std::move(next));
}

std::shared_ptr<LayoutView> change_password(const LayoutView& view, const py::bytes& user,
                                            const py::bytes& digest) {
  auto next = with_password(view.layout(), user.cast<std::string>(), digest.cast<std::string>());
  return view_of_next(std::move(next));
}

std::shared_ptr<LayoutView> begin_move(LayoutView& view, const LayoutView& planned) {
  const std::shared_ptr<const Layout>& layout = view.shared();
  auto next = with_move(*layout, planned.layout(), &view.ring());
  return view_of_next(std::move(next));
}

std::vector<NodeId> ids_of(const std::vector<Member>& members) {
  std::vector<NodeId> ids;
  ids.reserve(members.size());
  for (const Member& member : members) ids.push_back(member.id);
  return ids;
}

std::shared_ptr<LayoutView> remove_dead(LayoutView& view, const std::vector<Member>& dead,
                                        const LayoutView& planned) {
  const std::shared_ptr<const Layout>& layout = view.shared();
  auto next = without_dead(*layout, ids_of(dead), planned.layout(), &view.ring());
  return view_of_next(std::move(next));
}

std::shared_ptr<LayoutView> step_to_removal(LayoutView& view, const std::vector<Member>& dead,
                                            const LayoutView& planned) {
  auto next = removal_step(view.layout(), ids_of(dead), planned.layout(), &view.ring());
  return view_of_next(std::move(next));
}

std::shared_ptr<LayoutView> give_up_move(const LayoutView& view) {
  if (view.layout().move.stage != MoveStage::moving) {
    raise_error({ErrorCode::invalid_argument,
                 view.layout().move.stage == MoveStage::settled
                     ? "no slot move is in progress"
                     : "the slots have already moved; plan another change to move them back"});
  }
  return view_of_next(without_move(view.layout()));
}

/// The layout that follows, and what it would change, by the names of the members.
py::dict plan_layout(LayoutView& view, std::vector<Member> members,
                     const std::vector<Member>& dead) {
  const std::shared_ptr<const Layout>& before = view.shared();
  Result<Layout> next;
  PlanReport report;
  {
    const py::gil_scoped_release others_run;  // a thousand members take a second
    next = next_layout(*before, std::move(members));
    if (next && !dead.empty()) next = after_removal(*before, ids_of(dead), *next);
    if (next) {
      const auto parts = parts_of(next->members, next->assignment.copies);
      report = report_plan(assignment_of(*before), next->assignment, parts);
    }
  }
  const auto after = std::make_shared<const Layout>(unwrap(std::move(next)));
  py::dict moves;
  for (const auto& [way, count] : report.moves) {
    const auto& [from, to] = way;
    const Layout& of_giver = before->find(from) != nullptr ? *before : *after;
    moves[py::make_tuple(name_in(&of_giver, from), name_in(after.get(), to))] = count;
  }
  py::dict fields;
  fields["after"] = std::make_shared<LayoutView>(after);
  fields["moves"] = std::move(moves);
  fields["moved"] = report.moved;
  fields["least"] = report.moved_least;
  fields["heaviest"] = name_in(after.get(), report.heaviest);
  fields["excess"] = report.heaviest_slots - static_cast<double>(report.heaviest_share) /
                                                 static_cast<double>(kPartsPerSlot);
  fields["sharing_zone"] = report.slots_sharing_zone;
  return fields;
}

}  // namespace

void bind_layout_changes(py::module_& module, LayoutClass& layout) {
  layout
      .def("with_move", &begin_move, py::arg("planned"),
           "The next layout, which starts moving slots to their owners in `planned`.")
      .def("without_dead", &remove_dead, py::arg("dead"), py::arg("planned"),
           "The next layout, in which other nodes take over the slots of dead members.")
      .def("_removal_step", &step_to_removal, py::arg("dead"), py::arg("planned"))
      .def("without_move", &give_up_move,
           "The next layout, in which the move in progress is aborted.")
      .def("with_bucket", &change_bucket, py::arg("bucket"), py::arg("changes"),
           py::arg("has_keys") = py::none(),
           "The next layout, which changes a bucket's properties or starts a change of its n.")
      .def("with_clear", &clear_bucket, py::arg("bucket"), py::arg("drop"), py::arg("known_to_all"),
           "The next layout, in which the bucket is cleared or dropped.")
      .def("indexes", &index_names, py::arg("bucket"), "The names of a bucket's indexes.")
      .def("_with_index", &change_index, py::arg("bucket"), py::arg("index"), py::arg("exists"))
      .def("_with_accepted_loss", &accept_loss, py::arg("bucket"))
      .def("with_user", &change_user, py::arg("user"), py::arg("grants"),
           "The next layout, in which the user has exactly these grants.")
      .def("with_password", &change_password, py::arg("user"), py::arg("digest"),
           "The next layout, in which the user's password has this SHA-256 digest.");
  module.def("plan_layout", &plan_layout, py::arg("layout"), py::arg("members"), py::arg("dead"));
}

}  // namespace dynakv
