#pragma once
// Reads, decompresses and converts the next messages of a backup on another thread, while the
// cluster stores those before them.

#include <cstddef>
#include <cstdint>
#include <future>
#include <optional>
#include <string>
#include <vector>

#include "node/backup/files.h"
#include "node/backup/frames.h"
#include "node/message/slice_transfers.h"

namespace warren::ctl {

class SlicePrefetch {
 public:
  struct Wanted {
    backup::SectionPlace place;
    std::uint64_t loaded_below{0};  ///< the queue already has the messages below this position
    std::optional<backup::SectionPlace> routes{};
    broker::SliceTransfers transfers{};
  };
  struct Slice {
    std::string bytes;  ///< as load_contents takes them
    std::uint64_t new_messages{0}, body_bytes{0};
  };

  /// Requires: nobody else uses `file` and `frames` while this object exists.
  SlicePrefetch(backup::InputFile& file, backup::FrameReader& frames, std::vector<Wanted> wanted);

  /// The next few of the wanted sections, in their order; none after the last.
  Result<std::vector<Slice>> next();

 private:
  void read_ahead();
  Result<backup::Section> read_section(backup::SectionPlace place);
  Result<std::vector<Slice>> read_some();

  backup::InputFile& file_;
  backup::FrameReader& frames_;
  const std::vector<Wanted> wanted_;
  std::size_t at_{0};
  std::string records_;
  std::future<Result<std::vector<Slice>>> ahead_;  ///< last, so that it is awaited first
};

}  // namespace warren::ctl
