// Transparent huge pages for large values, whose page faults are otherwise half the cost of a get.
#pragma once

namespace dynakv {

/// For the whole process, from now on. REQUIRES: its allocator maps each block of kHugeBlockBytes
/// anew, because the advice stays with the memory.
void use_huge_pages();

}  // namespace dynakv
