
#include <filesystem>

#include "base/plumbing/durable_file.h"
#include "node/ctl/output/terms.h"
#include "node/ctl/runners/plugins.h"

namespace warren::ctl {

Result<> write_enabled_plugins(const std::string& file, const std::set<std::string>& names) {
  std::string text = "[";
  for (const std::string& name : names)
    text += (text.size() > 1 ? "," : "") + flat(Term::atom(name));
  text += "].\n";
  const std::filesystem::path folder = std::filesystem::path(file).parent_path();
  std::error_code ignored;  // replace_file() says what is wrong
  if (!folder.empty()) std::filesystem::create_directories(folder, ignored);
  return replace_file(file, text, 0644, FileOwner::of_directory);
}

}  // namespace warren::ctl
