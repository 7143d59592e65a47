// Every option is read by some code, or is marked as having no effect. An option gets to its code
// in up to three steps, and each has a test: from the key to a field of the settings, from there to
// the options of a component, and from there to a reader. Fields are matched by name only.

#include <gtest/gtest.h>

#include <cctype>
#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>

#include "node/config/discovery.h"
#include "node/config/listener_tls.h"
#include "node/config/page_login_settings.h"
#include "node/config/protection_settings.h"

namespace warren::config {
namespace {

std::string source_text(const std::filesystem::path& path) {
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  return text.str();
}

bool is_name_character(char c) { return std::isalnum(static_cast<unsigned char>(c)) || c == '_'; }

/// The names that source files use outside their comments.
struct SourceNames {
  std::set<std::string> literals, read_fields, assigned_fields, called_fields;

  void add(std::string_view text) {
    while (!text.empty()) text.remove_prefix(std::min(text.size(), add_token(text)));
  }

 private:
  /// Returns the length of the token with which `text` begins.
  std::size_t add_token(std::string_view text) {
    if (text[0] == '/' && text.starts_with("//")) return text.find('\n');
    if (text[0] == '"') {
      const std::string_view literal = text.substr(1, text.find_first_of("\"\n", 1) - 1);
      literals.emplace(literal);
      return literal.size() + 2;
    }
    if (text[0] != '.' && text[0] != '>') return 1;
    std::size_t end = 1;
    while (end < text.size() && is_name_character(text[end])) ++end;
    const std::string_view name = text.substr(1, end - 1), rest = text.substr(end);
    if (rest.starts_with(" =") && !rest.starts_with(" =="))
      assigned_fields.emplace(name);
    else
      (rest.starts_with('(') ? called_fields : read_fields).emplace(name);
    return end;
  }
};

/// Whether the file only declares, translates, lists or copies options.
bool only_passes_options_on(const std::filesystem::path& path) {
  const std::string folder = path.parent_path().filename(), name = path.stem();
  return folder == "options" ||
         (folder == "config" && (name.ends_with("settings") || name.starts_with("advanced") ||
                                 name == "listing" || name == "listener_tls"));
}

const SourceNames& names_of_readers() {
  static const SourceNames all = [] {
    SourceNames names;
    for (const std::string layer : {"/base", "/cluster", "/node", "/storage"}) {
      std::filesystem::recursive_directory_iterator at(WARREN_SOURCE_DIR + layer);
      for (const auto& file : at) {
        const std::filesystem::path& path = file.path();
        if (path.filename() == "page") at.disable_recursion_pending();
        if ((path.extension() == ".cpp" || path.extension() == ".h") &&
            !only_passes_options_on(path))
          names.add(source_text(path));
      }
    }
    return names;
  }();
  return all;
}

TEST(OptionUseTest, CommentsTextsCallsAndAssignmentsAreNoReaders) {
  SourceNames names;
  names.add("a.assigned = b->read; // c.comment\nd.called(\"e.text\", f.compared == 1);");
  EXPECT_EQ(names.read_fields, (std::set<std::string>{"compared", "read"}));
}

/// The options that the functions which fill the typed settings ask for.
std::set<std::string> options_that_are_asked_for() {
  Config config;
  for (const char* key : {"listeners.ssl.1", "management.ssl.port", "prometheus.ssl.port"})
    EXPECT_TRUE(config.set(key, "5671", {OriginKind::command, "test"}));
  EXPECT_TRUE(config.set("prometheus.tcp.ip", "::1", {OriginKind::command, "test"}));
  EXPECT_TRUE(config.set("management.tcp.ip", "::1", {OriginKind::command, "test"}));
  for (const char* key : {"management.ssl.certfile", "prometheus.ssl.certfile"})
    EXPECT_TRUE(config.set(key, "/own", {OriginKind::command, "test"}));
  EXPECT_TRUE(config.set("ssl_options.crl_check", "peer", {OriginKind::command, "test"}));
  std::set<std::string> keys;
  config.record_reads(keys);
  EXPECT_FALSE(check_revocation_settings(config));
  make_protection_settings(config);
  make_page_login_settings(config);
  make_settings(config);
  kubernetes_settings(config);
  return keys;
}

TEST(OptionUseTest, EveryOptionIsReadOrMarkedAsWithoutEffect) {
  const std::set<std::string> asked = options_that_are_asked_for();
  const auto is_read = [&](const std::string& key) {
    return asked.contains(key) || names_of_readers().literals.contains(key);
  };
  for (const auto& group : option_groups()) {
    for (const auto& spec : *group.options) {
      if (spec.state == OptionState::accepted) {
        EXPECT_FALSE(asked.contains(spec.key))
            << spec.key << " is read, but said to have no effect";
      } else {
        EXPECT_TRUE(is_read(spec.key)) << spec.key << " is read by no code";
      }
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
    if (line.starts_with("  enum ")) continue;
    if (!line.starts_with("  ") || line.find_first_of("()") != std::string::npos) continue;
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

TEST(OptionUseTest, EveryFieldOfSettingsHasAReader) {
  std::set<std::string> names;
  for (const auto& file : std::filesystem::directory_iterator(WARREN_SOURCE_DIR "/node/config")) {
    const std::string name = file.path().filename();
    if (name.ends_with("settings.h") || name == "client_tls.h" || name == "discovery.h" ||
        name == "memory_sizes.h" || name == "vhost_defaults.h")
      names.merge(field_names(source_text(file.path())));
  }
  EXPECT_GT(names.size(), 250U);
  for (const std::string& name : names)
    EXPECT_TRUE(names_of_readers().read_fields.contains(name)) << name << " has no reader";
}

TEST(OptionUseTest, EveryFieldThatASettingIsCopiedToHasAReader) {
  SourceNames copies;
  copies.add(source_text(WARREN_SOURCE_DIR "/node/app/app_options.cpp"));
  copies.add(source_text(WARREN_SOURCE_DIR "/node/app/client_protocols.cpp"));
  EXPECT_GT(copies.assigned_fields.size(), 50U);
  const SourceNames& readers = names_of_readers();
  for (const std::string& name : copies.assigned_fields)
    EXPECT_TRUE(readers.read_fields.contains(name) || readers.called_fields.contains(name))
        << name << " has no reader";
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
