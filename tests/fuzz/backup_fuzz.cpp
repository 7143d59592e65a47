// Backup files. Random bytes rarely pass a checksum, so an input that does not begin like a backup
// is also cut into sections, which are framed correctly.

#include "node/backup/backup_file.h"
#include "node/backup/message_section.h"
#include "node/backup/restore_plan.h"
#include "node/message/message.h"
#include "tests/fuzz/fuzz.h"

namespace {

using namespace warren;
using namespace warren::backup;

constexpr std::size_t kLongestFuzzedSection = std::size_t{8} << 20;

void check_messages(std::string_view content) {
  std::string records, again;
  const auto section = decode_messages(content, &records);
  FUZZ_CHECK(section.has_value() == decode_messages(content, nullptr).has_value());
  if (!section) return;
  std::uint64_t count = 0;
  for (std::string_view rest = records; !rest.empty(); ++count) {
    FUZZ_CHECK(broker::MessageView::valid(rest));
    rest.remove_prefix(broker::MessageView(rest.data()).record_size());
  }
  FUZZ_CHECK(count == section->slice.messages());
  FUZZ_CHECK(encode_messages(section->queue, section->slice, again) == section->body_bytes);
  FUZZ_CHECK(again == content);
}

void check_file(std::string_view file) {
  const std::size_t size = file.size();
  FrameReader frames(
      [&file](std::span<char> into) -> Result<std::size_t> {
        const std::size_t count = file.copy(into.data(), into.size());
        file.remove_prefix(count);
        return count;
      },
      kLongestFuzzedSection);
  const auto summary = read_backup(frames);
  if (!summary) {
    FUZZ_CHECK(!summary.error().text.empty());
    return;
  }
  FUZZ_CHECK(summary->file_bytes == size);
  const auto whole = plan_restore(*summary, {}, nullptr);
  FUZZ_CHECK(whole && whole->targets.size() == summary->queues.size());
  (void)plan_restore(*summary, {.queue = "o", .new_name = "n", .new_vhost = "v"},
                     summary->definitions);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view whole = Input(data, size).rest();
  check_file(whole);
  if (whole.starts_with(kMagic)) return 0;
  std::string file;
  FrameWriter frames([&file](std::string_view bytes) -> Result<> {
    file.append(bytes);
    return {};
  });
  for (Input in(data, size); !in.empty();) {
    const std::uint8_t kind = in.byte();
    const std::string_view content = in.text();
    check_messages(content);
    FUZZ_CHECK(frames.write(static_cast<SectionType>(kind & 7), content, kind >= 128).has_value());
  }
  check_file(file);
  return 0;
}
