#include "dynakv/domain/index/json_fields.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>
#include <utility>

#include "dynakv/base/check.h"
#include "dynakv/domain/index/terms.h"

namespace dynakv {
namespace {

class FieldCollector final : public JsonEvents {
 public:
  FieldCollector(std::span<const IndexField> fields, std::size_t count_max)
      : fields_(fields), count_max_(count_max) {}

  std::vector<FieldTerms> take() { return std::move(terms_); }

  void reset() override {
    terms_.assign(fields_.size(), {});
    open_.clear();
    skipped_depth_ = 0;
    next_ = {static_cast<Mask>((std::uint64_t{1} << fields_.size()) - 1), 0};
  }

  void begin(bool is_object) override {
    const bool is_wanted = is_object || (!open_.empty() && open_.back().is_object);
    if (skipped_depth_ > 0 || next_.fields == 0 || !is_wanted) {
      ++skipped_depth_;
      return;
    }
    open_.push_back({next_, is_object, {}});
  }

  void end() override {
    if (skipped_depth_ > 0) {
      --skipped_depth_;
      return;
    }
    open_.pop_back();
    if (!open_.empty()) next_ = open_.back().reached;
  }

  void name(BytesView name) override {
    if (skipped_depth_ > 0) return;
    Container& object = open_.back();
    const std::size_t step = object.reached.step_count;
    next_ = {0, step + 1};
    for_each(object.reached.fields, [&](std::size_t i) {
      const auto& path = fields_[i].path;
      if (step == path.size()) return;
      const auto spelling = std::ranges::find(path[step], name);
      if (spelling == path[step].end()) return;
      next_.fields |= Mask{1} << i;
      LastName& last = object.last_names.at(i);
      if (last.spelling == &*spelling) terms_[i].resize(last.term_count);
      last = {&*spelling, terms_[i].size()};
    });
  }

  void scalar(const JsonScalar& scalar) override {
    if (skipped_depth_ > 0) return;
    for_each(next_.fields, [&](std::size_t i) {
      if (fields_[i].path.size() != next_.step_count || terms_[i].size() == count_max_) return;
      if (auto term = term_of(scalar, fields_[i].cast)) terms_[i].push_back(std::move(*term));
    });
  }

 private:
  using Mask = std::uint32_t;

  /// The fields whose first steps lead to a value.
  struct Reached {
    Mask fields = 0;
    std::size_t step_count = 0;
  };
  /// The last name in an object that a field has accepted, and its terms before that name.
  struct LastName {
    const Bytes* spelling = nullptr;
    std::size_t term_count = 0;
  };
  struct Container {
    Reached reached;
    bool is_object = false;
    std::array<LastName, kFieldsAtOnceMax> last_names;
  };

  template <typename Visit>
  static void for_each(Mask fields, const Visit& visit) {
    for (; fields != 0; fields &= fields - 1) {
      visit(static_cast<std::size_t>(std::countr_zero(fields)));
    }
  }

  std::span<const IndexField> fields_;
  std::size_t count_max_;
  std::vector<FieldTerms> terms_;
  /// The containers that are on some field's path, and how many are open within the last.
  std::vector<Container> open_;
  std::size_t skipped_depth_ = 0;
  Reached next_;
};

}  // namespace

std::vector<FieldTerms> terms_in(JsonParser parse, BytesView value,
                                 std::span<const IndexField> fields, std::size_t count_max) {
  DYNAKV_CHECK(parse != nullptr && fields.size() <= kFieldsAtOnceMax);
  FieldCollector collector(fields, count_max);
  return parse(value, collector) ? collector.take() : std::vector<FieldTerms>(fields.size());
}

}  // namespace dynakv
