#include "node/main/allocator.h"

#include <sys/mman.h>
#include <sys/types.h>

#include <cstddef>
#include <cstdlib>
#include <string>

// jemalloc reads this before main. Memory returns to the system after a backlog, but not between
// two bursts, because page faults were a tenth of a durable message's cost. Few arenas keep an idle
// node small. Large buffers have their own arena.
extern "C" {
__attribute__((weak)) int mallctl(const char* name, void* old, std::size_t* old_size, void* fresh,
                                  std::size_t size);
extern const char* malloc_conf;
const char* malloc_conf =
    "background_thread:true,narenas:2,dirty_decay_ms:30000,oversize_threshold:2097152";
}

namespace warren {
namespace {

/// jemalloc's extent hooks. The first function allocates memory from the system.
struct Hooks {
  using More = void*(Hooks*, void*, std::size_t, std::size_t, bool*, bool*, unsigned);
  More* more;
  void* others[8];
};

Hooks usual, huge;

void* more_in_huge_pages(Hooks*, void* at, std::size_t size, std::size_t alignment, bool* zero,
                         bool* commit, unsigned arena) {
  void* got = usual.more(&usual, at, size, alignment, zero, commit, arena);
  if (got != nullptr) ::madvise(got, size, MADV_HUGEPAGE);
  return got;
}

template <class T>
bool read(const std::string& name, T& value) {
  // NOLINTNEXTLINE(bugprone-sizeof-expression): the value is a pointer.
  std::size_t size = sizeof value;
  return mallctl(name.c_str(), &value, &size, nullptr, 0) == 0;
}

}  // namespace

// Enables huge pages for large buffers only. A 40 MB message is copied about ten times on its way
// through a cluster, which takes four times as long with small pages. Other memory keeps small
// pages, because clearing a huge page stalls the event loop for milliseconds.
void prepare_allocator() {
  if (mallctl == nullptr) return;
  std::size_t from = 0;
  unsigned arenas = 0;
  if (!read("opt.oversize_threshold", from) || from == 0) return;
  // Creates the arena for large buffers, as the last arena.
  void* volatile first = std::malloc(from);
  std::free(first);
  Hooks* now = nullptr;
  if (!read("arenas.narenas", arenas)) return;
  const std::string arena = "arena." + std::to_string(arenas - 1);
  if (!read(arena + ".extent_hooks", now)) return;
  // By default this arena releases freed memory at once, so the next copy would fault in new pages.
  // With its oversize threshold raised, its pages decay like all others (see also
  // return_free_pages).
  ssize_t decay_ms = 0;
  std::size_t never = std::size_t{1} << 40;
  if (read("arenas.dirty_decay_ms", decay_ms))
    mallctl((arena + ".dirty_decay_ms").c_str(), nullptr, nullptr, &decay_ms, sizeof decay_ms);
  mallctl((arena + ".oversize_threshold").c_str(), nullptr, nullptr, &never, sizeof never);
  usual = huge = *now;
  huge.more = more_in_huge_pages;
  Hooks* fresh = &huge;
  // NOLINTNEXTLINE(bugprone-sizeof-expression): the value is a pointer.
  mallctl((arena + ".extent_hooks").c_str(), nullptr, nullptr, &fresh, sizeof fresh);
}

void restart_allocator_thread() {
  bool on = true;
  if (mallctl != nullptr) mallctl("background_thread", nullptr, nullptr, &on, sizeof on);
}

}  // namespace warren
