#include "node/app/app_store.h"

#include <chrono>
#include <filesystem>
#include <utility>

#include "cluster/replica/transport.h"
#include "node/app/page_area.h"
#include "node/config/memory_sizes.h"
#include "node/config/settings.h"
#include "node/net/loop.h"
#include "storage/disc/disc_store.h"
#include "storage/disc/room.h"
#include "storage/journal/thread_committer.h"
#include "storage/journal/thread_reader.h"
#include "storage/memory/memory_store.h"

namespace warren::server {

AppStore::AppStore() = default;
AppStore::~AppStore() = default;

Result<void> AppStore::open(const config::Settings& settings, const config::MemorySizes& sizes,
                            bool ram, Links links) {
  std::error_code ec;
  std::filesystem::create_directories(settings.data_dir, ec);
  if (ram) {
    store_ = std::make_unique<storage::MemoryStore>();
  } else {
    storage::DiscOptions options;
    options.path = settings.data_dir + "/store";
    room_ = std::make_shared<storage::Room>(options.path,
                                            storage::default_reserve(settings.data_dir), links.log);
    options.room = room_;
    options.log_write_buffer_bytes = sizes.write_buffer;
    options.small_write_buffer_bytes = sizes.small_write_buffer;
    options.block_cache_bytes = sizes.block_cache;
    options.scrub_interval = std::chrono::milliseconds(settings.storage.scrub_interval_ms);
    options.vital_group = replica::kMetadataGroup;
    options.on_broken = std::move(links.on_broken);
    auto opened = storage::open_disc_store(std::move(options), links.log);
    if (!opened) return opened.error();
    store_ = std::move(*opened);
    storage::ScratchOptions scratch;
    scratch.directory = settings.data_dir + "/scratch";
    auto pages = PageArea::open(std::move(scratch), {links.loop, links.log, std::move(links.queue),
                                                     std::move(links.disk_alarm)});
    if (!pages) return pages.error();
    pages_ = std::move(*pages);
    reader_ = std::make_unique<storage::ThreadReader>([&loop = links.loop](std::function<void()> work) {
      loop.post([&loop, work = std::move(work)] {
        loop.refresh();
        work();
      });
    });
  }
  storage::CommitterOptions writes;
  writes.max_write_bytes = sizes.store_write;
  committer_ = std::make_unique<storage::ThreadCommitter>(*store_, writes, links.log);
  limit_memory(sizes, false);
  return {};
}

void AppStore::limit_memory(const config::MemorySizes& sizes, bool in_alarm) {
  // Each family has one block of a buffer at least, so a lower limit would only make small files.
  const std::uint64_t flush_above = in_alarm ? 2 * sizes.write_buffer : sizes.all_write_buffers;
  storage::limit_memory(*store_, {sizes.all_write_buffers, flush_above, sizes.block_cache});
}

void AppStore::allow_growing_tables() { storage::allow_growing_tables(*store_); }

std::uint64_t AppStore::memory_bytes() const { return storage::memory_of(*store_); }

void AppStore::begin_serving() { store_->set_reader(reader_.get()); }

void AppStore::stop_writing() {
  if (room_) room_->wait(false);
  if (reader_) reader_->stop();
  if (committer_) committer_->stop();
}

void AppStore::close() {
  if (!store_) return;
  store_->on_floors_wanted(nullptr);
  store_->close();
}

broker::QueuePages* AppStore::pages() const { return pages_.get(); }

}  // namespace warren::server
