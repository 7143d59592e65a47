#include "node/config/decryption.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "node/config/formats/encrypted.h"
#include "node/config/formats/environment.h"
#include "node/config/options/option_table.h"

namespace warren::config {

namespace {

/// Replaces each {encrypted, <<"...">>} with its decrypted term. Owner: decrypt_settings's stack.
class Decryption {
 public:
  Decryption(const std::string& file, const ReadFile& read) : file_(file), read_(read) {}

  Result<void> run(Term& all) {
    for (Term& app : all.items) {
      if (!app.is_tuple(2) || app.items[0].text != "rabbit" || !app.items[1].is_list()) continue;
      auto& settings = app.items[1].items;
      const auto found = std::find_if(settings.begin(), settings.end(), [](const Term& setting) {
        return setting.is_tuple(2) && setting.items[0].text == "config_entry_decoder";
      });
      if (found == settings.end()) continue;
      if (auto done = learn(found->items[1]); !done) return done;
      settings.erase(found);
    }
    return replace(all);
  }

 private:
  Error wrong(const Term& at, std::string_view what) const {
    return make_error(Errc::invalid_argument, fmt::format("{}:{}: {}", file_, at.line, what));
  }

  Result<void> learn(const Term& decoder) {
    for (const Term& part : decoder.items) {
      if (!part.is_tuple(2))
        return wrong(part, "config_entry_decoder must be a list of {name, value}");
      const std::string& name = part.items[0].text;
      const Term& value = part.items[1];
      if (name == "cipher") how_.cipher = value.text;
      if (name == "hash") how_.hash = value.text;
      if (name == "iterations") how_.iterations = std::atoi(value.text.c_str());
      if (name == "passphrase")
        if (auto done = learn_passphrase(value); !done) return done;
    }
    return {};
  }

  Result<void> learn_passphrase(const Term& value) {
    if (value.is_scalar() && value.kind != Term::Kind::atom) {
      how_.passphrase = value.text;
      return {};
    }
    if (!value.is_tuple(2) || value.items[0].text != "file" || !read_)
      return wrong(value,
                   "the passphrase of encrypted settings must be <<\"...\">> or {file, \"...\"}");
    auto text = read_(value.items[1].text);
    if (!text) return wrong(value, text.error().text);
    // The first line, as in RabbitMQ.
    how_.passphrase = text.value().substr(0, text.value().find_first_of("\r\n"));
    return {};
  }

  static void hide(Term& term, int line) {
    term.line = line;
    term.secret = true;
    for (Term& item : term.items) hide(item, line);
  }

  Result<void> replace(Term& term) {
    if (term.is_tuple(2) && term.items[0].kind == Term::Kind::atom &&
        term.items[0].text == "encrypted" && term.items[1].is_scalar()) {
      if (how_.passphrase.empty())
        return wrong(term, "an encrypted setting needs the passphrase of config_entry_decoder");
      auto plain = decrypt_term(term.items[1].text, how_);
      if (!plain) return wrong(term, plain.error().text);
      const int line = term.line;
      term = std::move(*plain);
      hide(term, line);
      return {};
    }
    for (Term& item : term.items)
      if (auto done = replace(item); !done) return done;
    return {};
  }

  const std::string& file_;
  const ReadFile& read_;
  Encryption how_;
};

}  // namespace

Result<void> decrypt_settings(Term& all, const std::string& file, const ReadFile& read) {
  return Decryption(file, read).run(all);
}

Result<std::string> plain_conf_value(const OptionSpec* spec, const std::string& value,
                                     const std::string& advanced_file, const FileSystem& files) {
  constexpr std::string_view kTag = "encrypted:";
  if (!value.starts_with(kTag)) return value;
  if (spec == nullptr || !spec->secret)
    return make_error(Errc::invalid_argument,
                      "only a password or another secret setting may be encrypted");
  const std::string path = files.exists(advanced_file) ? advanced_file : advanced_file + ".config";
  const auto text = files.read(path);
  if (!text)
    return make_error(Errc::invalid_argument,
                      "an encrypted value needs the passphrase of config_entry_decoder in "
                      "advanced.config");
  auto all = parse_term(*text, path);
  if (!all) return all.error();
  all->items.push_back(
      {Term::Kind::tuple,
       {},
       {{Term::Kind::atom, "encrypted", {}}, {Term::Kind::binary, value.substr(kTag.size()), {}}}});
  const ReadFile read = [&files](const std::string& name) { return files.read(name); };
  if (auto done = decrypt_settings(*all, path, read); !done) return done.error();
  if (auto plain = text_of_term(all->items.back())) return std::move(*plain);
  return make_error(Errc::invalid_argument, "the encrypted value is not a text");
}

}  // namespace warren::config
