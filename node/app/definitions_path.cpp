#include "node/app/definitions_path.h"

#include <algorithm>
#include <filesystem>

#include "base/regular_file.h"
#include "node/config/formats/text_file.h"

namespace warren::server {

namespace {

Result<std::string> read_file(const std::string& path) {
  constexpr std::size_t kFileBytesMax = 512 << 20;  // as for rabbitmqctl import_definitions
  auto text = read_regular_file(path, kFileBytesMax);
  if (!text)
    return make_error(Errc::io,
                      "definitions file " + path + " cannot be read: " + text.error().text);
  auto plain = config::plain_text(std::move(*text));
  if (!plain) return make_error(plain.error().code, path + ": " + plain.error().text);
  return plain;
}

Result<std::vector<std::string>> files_at(const std::string& path) {
  std::error_code error;
  if (!std::filesystem::is_directory(path, error)) return std::vector<std::string>{path};
  std::vector<std::string> out;
  for (auto at = std::filesystem::directory_iterator(path, error);
       !error && at != std::filesystem::directory_iterator(); at.increment(error))
    if (at->path().extension() == ".json") out.push_back(at->path().string());
  if (error)
    return make_error(Errc::io, "definitions folder " + path + ": " + error.message());
  std::sort(out.begin(), out.end());
  return out;
}

}  // namespace

Result<std::vector<metadata::Command>> read_definitions_path(const std::string& path,
                                                             metadata::Catalogue catalogue,
                                                             broker::ImportOptions options) {
  auto files = files_at(path);
  if (!files) return files.error();
  std::vector<metadata::Command> all;
  for (const auto& file : *files) {
    auto text = read_file(file);
    if (!text) return text.error();
    if (options.source) options.source = file;
    auto commands = broker::import_definitions(*text, catalogue, options);
    if (!commands)
      return make_error(commands.error().code, file + ": " + commands.error().text);
    for (auto& command : *commands) {
      (void)catalogue.apply(command);  // the import has tried it already
      all.push_back(std::move(command));
    }
  }
  return all;
}

broker::Statements try_definitions_path(const std::string& path, metadata::Catalogue catalogue,
                                        const broker::ImportOptions& options) {
  broker::Statements all;
  const auto files = files_at(path);
  if (!files) return {.refusals = {files.error()}};
  for (const auto& file : *files) {
    const auto text = read_file(file);
    const broker::DefinitionsDocument document{file, text ? *text : ""};
    auto read = text ? broker::read_documents({&document, 1}, catalogue, options, {.goes_on = true})
                     : Result<broker::Statements>(text.error());
    if (!read) {
      all.refusals.push_back(read.error());
      continue;
    }
    all.refusals.insert(all.refusals.end(), read->refusals.begin(), read->refusals.end());
    for (auto& command : read->needed) {
      (void)catalogue.apply(command);  // the import has tried it already
      all.needed.push_back(std::move(command));
    }
  }
  return all;
}

}  // namespace warren::server
