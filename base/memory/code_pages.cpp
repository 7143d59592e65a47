#include "base/memory/code_pages.h"

#include <fcntl.h>
#include <link.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace warren {

namespace {

/// A page that the loader or a debugger has changed no longer belongs to its file, and must stay.
bool is_page_of_file(std::uint64_t pagemap_entry) { return (pagemap_entry >> 61 & 1) != 0; }

void release_file_pages(int pagemap, std::uintptr_t address, std::size_t size) {
  const auto page = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
  const std::size_t first = address / page;
  std::vector<std::uint64_t> entries(size / page);
  constexpr std::size_t kEntry = sizeof(std::uint64_t);
  if (::pread(pagemap, entries.data(), entries.size() * kEntry,
              static_cast<off_t>(first * kEntry)) < 0)
    return;
  for (auto run = entries.begin(); run != entries.end();) {
    const auto end = std::find_if_not(run, entries.end(), is_page_of_file);
    const std::uintptr_t start = (first + static_cast<std::size_t>(run - entries.begin())) * page;
    // NOLINTNEXTLINE(performance-no-int-to-ptr): the loader gives addresses as numbers.
    ::madvise(reinterpret_cast<void*>(start), static_cast<std::size_t>(end - run) * page,
              MADV_DONTNEED);
    run = std::find_if(end, entries.end(), is_page_of_file);
  }
}

int release_segments(dl_phdr_info* object, std::size_t, void* pagemap) {
  for (const auto& segment : std::span(object->dlpi_phdr, object->dlpi_phnum)) {
    if (segment.p_type == PT_LOAD && (segment.p_flags & PF_W) == 0)
      release_file_pages(*static_cast<int*>(pagemap), object->dlpi_addr + segment.p_vaddr,
                         segment.p_memsz);
  }
  return 0;
}

}  // namespace

void release_code_pages() {
  int pagemap = ::open("/proc/self/pagemap", O_RDONLY | O_CLOEXEC);
  if (pagemap < 0) return;
  ::dl_iterate_phdr(release_segments, &pagemap);
  ::close(pagemap);
}

}  // namespace warren
