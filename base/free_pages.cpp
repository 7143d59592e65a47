#include "base/free_pages.h"

#include <sys/mman.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>

extern "C" __attribute__((weak)) int mallctl(const char* name, void* old, std::size_t* old_size,
                                             void* fresh, std::size_t size);

namespace warren {

void return_free_pages() {
  using Clock = std::chrono::steady_clock;
  static std::atomic<Clock::rep> last{0};
  const Clock::rep now = Clock::now().time_since_epoch().count();
  const Clock::rep before = last.load();
  constexpr Clock::duration kAtMostEvery = std::chrono::seconds(1);
  if (mallctl == nullptr || (before != 0 && now - before < kAtMostEvery.count())) return;
  last = now;
  mallctl("arena.4096.purge", nullptr, nullptr, nullptr, 0);  // 4096 stands for all arenas
}

void discard_pages(std::string_view bytes) {
  static const auto page = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
  const std::size_t before = (page - reinterpret_cast<std::uintptr_t>(bytes.data()) % page) % page;
  if (bytes.size() < before + page) return;
  ::madvise(const_cast<char*>(bytes.data() + before), (bytes.size() - before) / page * page,
            MADV_DONTNEED);
}

}  // namespace warren
