// Every option is read by some code, or is marked as having no effect. An option gets to its code
// in two steps, and each step has a test: from the key to Settings, and from there to a reader.

#include <gtest/gtest.h>

#include <cctype>
#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>

#include "node/config/discovery.h"
#include "node/config/page_login_settings.h"
#include "node/config/protection_settings.h"

namespace warren::config {
namespace {

std::string source_text(const std::filesystem::path& path) {
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  return text.str();
}

/// The sources of the node, without the option tables and the code that fills Settings.
const std::string& reader_sources() {
  static const std::string all = [] {
    std::string out;
    std::filesystem::recursive_directory_iterator at(WARREN_SOURCE_DIR "/node");
    for (const auto& file : at) {
      const std::filesystem::path& path = file.path();
      const std::string name = path.filename();
      if (name == "page") at.disable_recursion_pending();
      const std::string folder = path.parent_path().filename();
      const bool fills = (folder == "options" && name.starts_with("options_")) ||
                         (folder == "config" && path.stem().string().ends_with("settings"));
      if (!fills && (name.ends_with(".cpp") || name.ends_with(".h"))) out += source_text(path);
    }
    return out;
  }();
  return all;
}

bool is_name_character(char c) { return std::isalnum(static_cast<unsigned char>(c)) || c == '_'; }

/// The options that the functions which fill the typed settings ask for.
std::set<std::string> options_that_are_asked_for() {
  Config config;
  for (const char* key : {"listeners.ssl.1", "management.ssl.port", "prometheus.ssl.port"})
    EXPECT_TRUE(config.set(key, "5671", {OriginKind::command, "test"}));
  EXPECT_TRUE(config.set("prometheus.tcp.ip", "::1", {OriginKind::command, "test"}));
  EXPECT_TRUE(config.set("management.tcp.ip", "::1", {OriginKind::command, "test"}));
  for (const char* key : {"management.ssl.certfile", "prometheus.ssl.certfile"})
    EXPECT_TRUE(config.set(key, "/own", {OriginKind::command, "test"}));
  std::set<std::string> keys;
  config.record_reads(keys);
  make_protection_settings(config);
  make_page_login_settings(config);
  make_settings(config);
  kubernetes_settings(config);
  return keys;
}

TEST(OptionUseTest, EveryOptionIsReadOrMarkedAsWithoutEffect) {
  const std::set<std::string> asked = options_that_are_asked_for();
  const auto is_read = [&](const std::string& key) {
    return asked.contains(key) || reader_sources().find('"' + key + '"') != std::string::npos;
  };
  for (const auto& group : option_groups()) {
    for (const auto& spec : *group.options) {
      if (spec.state == OptionState::accepted) continue;
      EXPECT_TRUE(is_read(spec.key)) << spec.key << " is read by no code";
    }
  }
  EXPECT_FALSE(is_read("raft.data_dir")) << "the check can fail";
}

/// The names of the fields of the structs in a header.
std::set<std::string> field_names(const std::string& header) {
  std::set<std::string> names;
  std::istringstream lines(header);
  for (std::string line; std::getline(lines, line);) {
    line = line.substr(0, line.find("//"));
    if (!line.starts_with("  ") || line.find("operator") != std::string::npos) continue;
    std::string name;
    int depth = 0;
    for (const char c : line) {
      if (depth == 0 && !name.empty() && (c == ',' || c == ';' || c == '{')) names.insert(name);
      if (c == '{' || (c == '<' && depth < 100)) depth += c == '{' ? 100 : 1;
      if (c == '}' || (c == '>' && depth < 100)) depth -= c == '}' ? 100 : 1;
      if (is_name_character(c))
        name += c;
      else
        name.clear();
    }
  }
  return names;
}

bool is_field_read(const std::string& name) {
  const std::string& sources = reader_sources();
  for (auto at = sources.find(name); at != std::string::npos; at = sources.find(name, at + 1))
    if (at > 0 && (sources[at - 1] == '.' || sources[at - 1] == '>') &&
        !is_name_character(sources[at + name.size()]))
      return true;
  return false;
}

TEST(OptionUseTest, EveryFieldOfSettingsHasAReader) {
  const auto names =
      field_names(source_text(WARREN_SOURCE_DIR "/node/config/settings.h") +
                  source_text(WARREN_SOURCE_DIR "/node/config/protection_settings.h"));
  EXPECT_GT(names.size(), 150U);
  // Three belong to options without effect. RestrictionSettings has the denied features.
  const std::set<std::string> unused{"motd_file", "relaxed_redeclaration", "shards",
                                     "deprecated_features"};
  for (const std::string& name : names)
    EXPECT_TRUE(unused.contains(name) || is_field_read(name)) << name << " has no reader";
  EXPECT_FALSE(is_field_read("no_such_field"));
}

TEST(OptionUseTest, EveryOptionWithoutEffectGivesAReason) {
  for (const auto& group : option_groups()) {
    for (const auto& spec : *group.options) {
      if (spec.state != OptionState::accepted) continue;
      const std::string_view reason = spec.doc;
      EXPECT_FALSE(reason.empty() || reason.starts_with("Does not apply")) << spec.key;
    }
  }
}

}  // namespace
}  // namespace warren::config
