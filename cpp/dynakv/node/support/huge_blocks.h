// Large values, whose page faults are otherwise half the cost of a put or a get.
#pragma once

namespace dynakv {

/// From now on, each new block of kHugeBlockBytes in this process adds one to the eventfd, and gets
/// transparent huge pages if it has a mapping of its own. The descriptor must stay open.
void watch_huge_blocks(int eventfd);

}  // namespace dynakv
