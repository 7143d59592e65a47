#include "base/memory/free_pages.h"

#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <fstream>
#include <string>

extern "C" __attribute__((weak)) int mallctl(const char* name, void* old, std::size_t* old_size,
                                             void* fresh, std::size_t size);

namespace warren {

namespace {

template <class Number>
Number allocator_figure(const char* name) {
  Number value = 0;
  std::size_t size = sizeof value;
  return mallctl(name, &value, &size, nullptr, 0) == 0 ? value : 0;
}

}  // namespace

void return_free_pages() {
  using Clock = std::chrono::steady_clock;
  static std::atomic<Clock::rep> last{0};
  const Clock::rep now = Clock::now().time_since_epoch().count();
  const Clock::rep before = last.load();
  constexpr Clock::duration kAtMostEvery = std::chrono::milliseconds(200);
  if (mallctl == nullptr || (before != 0 && now - before < kAtMostEvery.count())) return;
  last = now;
  mallctl("arena.4096.purge", nullptr, nullptr, nullptr, 0);  // 4096 stands for all arenas
}

void retain_free_pages_for(std::int64_t milliseconds) {
  // Setting the time returns all free pages at once.
  if (mallctl == nullptr || allocator_figure<ssize_t>("arenas.dirty_decay_ms") == milliseconds)
    return;
  // A process that keeps pages only briefly has no room for a few free large buffers, nor for the
  // unused ends of huge pages, which the allocator never returns.
  constexpr std::int64_t kBriefMs = 4'000;
  const bool is_brief = milliseconds < kBriefMs;
  static std::atomic<bool> was_brief{false};
  if (was_brief.exchange(is_brief) != is_brief)
    ::prctl(PR_SET_THP_DISABLE, is_brief ? 1UL : 0UL, 0UL, 0UL, 0UL);
  ssize_t decay = milliseconds;
  mallctl("arenas.dirty_decay_ms", nullptr, nullptr, &decay, sizeof decay);
  const auto arenas = allocator_figure<unsigned>("arenas.narenas");
  for (unsigned arena = 0; arena < arenas; ++arena) {
    const std::string name = "arena." + std::to_string(arena) + ".dirty_decay_ms";
    if (is_brief && arena == arenas - 1) decay = 0;  // The last arena has the large buffers.
    mallctl(name.c_str(), nullptr, nullptr, &decay, sizeof decay);
  }
}

ProcessMemory measure_process_memory() {
  const auto page = static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  std::uint64_t all_pages = 0, resident_pages = 0, file_pages = 0;
  std::ifstream("/proc/self/statm") >> all_pages >> resident_pages >> file_pages;
  ProcessMemory memory{resident_pages * page, file_pages * page};
  if (mallctl == nullptr) return memory;
  std::uint64_t epoch = 1;  // Writing it refreshes the statistics.
  mallctl("epoch", nullptr, nullptr, &epoch, sizeof epoch);
  memory.allocated = allocator_figure<std::size_t>("stats.allocated");
  const std::uint64_t held = allocator_figure<std::size_t>("stats.resident");
  memory.unused = held - std::min(held, memory.allocated);
  return memory;
}

void discard_pages(std::string_view bytes) {
  static const auto page = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
  const std::size_t before = (page - reinterpret_cast<std::uintptr_t>(bytes.data()) % page) % page;
  if (bytes.size() < before + page) return;
  ::madvise(const_cast<char*>(bytes.data() + before), (bytes.size() - before) / page * page,
            MADV_DONTNEED);
}

}  // namespace warren
