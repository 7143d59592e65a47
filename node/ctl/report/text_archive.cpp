#include "node/ctl/report/text_archive.h"

#include <fmt/format.h>

#include <array>
#include <cstdlib>
#include <fstream>
#include <utility>

#include "base/plumbing/strings.h"
#include "node/ctl/output/secrets.h"
#include "node/ctl/output/terminal.h"
#include "node/ctl/runners/child_program.h"

namespace warren::ctl {

namespace fs = std::filesystem;

TextArchive::TextArchive(const fs::path& spare, std::string top) : top_(std::move(top)) {
  std::error_code ignored;
  for (const fs::path& parent : {fs::temp_directory_path(ignored), spare}) {
    std::string name = parent / "warren-report-XXXXXX";
    if (::mkdtemp(name.data()) == nullptr) continue;
    folder_ = name;
    return;
  }
  written_ = make_error(Errc::io, "cannot make a temporary folder; set TMPDIR to a writable one");
}

TextArchive::~TextArchive() {
  std::error_code ignored;
  if (!folder_.empty()) fs::remove_all(folder_, ignored);
}

void TextArchive::add(const std::string& name, std::string_view text) {
  if (!written_) return;
  const fs::path path = folder_ / top_ / name;
  std::error_code ignored;
  fs::create_directories(path.parent_path(), ignored);
  std::ofstream file(path, std::ios::binary);
  if (text.ends_with('\n')) text.remove_suffix(1);
  bool is_whole = false;
  {
    TerminalBuffer escaped(*file.rdbuf(), TerminalBuffer::Target::pipe);
    std::ostream out(&escaped);
    for (const std::string_view line : split_text(text, '\n'))
      out << (name.ends_with(".json") ? std::string(line) : without_secrets(line)) << '\n';
    is_whole = out.flush().good();
  }
  file.close();
  if (!is_whole || !file) written_ = make_error(Errc::io, "cannot write " + path.string());
}

Result<> TextArchive::pack(backup::OutputFile& file, bool is_compressed) const {
  if (!written_) return written_;
  const auto tar = ChildProgram::start(
      "tar", {"tar", is_compressed ? "-czf" : "-cf", "-", "-C", folder_.string(), top_});
  if (!tar) return tar.error();
  std::array<char, 64 << 10> block{};
  while (const std::size_t size = (*tar)->read(block))
    if (auto written = file.write({block.data(), size}); !written) return written;
  if (const int code = (*tar)->finish(); code != 0)
    return make_error(Errc::io, fmt::format("tar has failed with the exit code {}", code));
  return file.commit();
}

}  // namespace warren::ctl
