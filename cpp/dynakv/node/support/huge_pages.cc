#include "dynakv/node/support/huge_pages.h"

#include "dynakv/adapters/system/os.h"
#include "dynakv/base/spare_blocks.h"

namespace dynakv {

void use_huge_pages() { observe_huge_blocks(os::advise_huge_pages); }

}  // namespace dynakv
