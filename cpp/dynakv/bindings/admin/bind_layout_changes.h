// The methods of the Python class Layout that return the next layout, and the planner.
#pragma once

#include <pybind11/pybind11.h>

#include <memory>

#include "dynakv/bindings/common/layout_view.h"

namespace dynakv {

using LayoutClass = pybind11::class_<LayoutView, std::shared_ptr<LayoutView>>;

void bind_layout_changes(pybind11::module_& module, LayoutClass& layout);

}  // namespace dynakv
