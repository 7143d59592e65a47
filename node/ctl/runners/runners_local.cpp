// Commands that need no node, and those that are refused.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <ostream>

#include "node/config/formats/encrypted.h"
#include "node/ctl/invocation/context.h"
#include "node/ctl/invocation/help.h"
#include "node/ctl/invocation/suggest.h"
#include "node/ctl/output/format.h"
#include "node/ctl/runners/runners.h"

namespace warren::ctl {
namespace {

const char* yes_no(bool value) { return value ? "true" : "false"; }

std::string access_text(const transport::CookieFileFacts& facts) {
  if (!facts.exists) return "none";
  if (facts.readable && facts.writable) return "read_write";
  return facts.readable ? "read" : "none";
}

}  // namespace

int run_help(Context& context, const Invocation& invocation) {
  const std::string name = invocation.text("command");
  if (invocation.flag("list_commands")) {
    for (const std::string& command : completions(invocation.scope, {""}))
      context.world.out << command << "\n";
    return kExitOk;
  }
  if (name.empty()) {
    context.world.out << overview_text(context, invocation.scope);
    return kExitOk;
  }
  if (const Command* command = find_command(name, invocation.scope)) {
    context.world.out << command_text(context, invocation.scope, *command);
    return kExitOk;
  }
  context.world.err << "Error:\n\nCommand '" << name << "' not found.\n";
  if (const auto near = nearest(name, completions(invocation.scope, {""}))) {
    context.world.err << "Did you mean '" << *near << "'?\n";
  }
  return kExitUsage;
}

int run_version(Context& context, const Invocation& invocation) {
  if (invocation.machine())
    context.node = full_node_name(context.world, invocation.globals, invocation.globals.node);
  const json::object value{{"version", version_text()}};
  if (!print_json_success(context, invocation, {{"value", value}}))
    context.world.out << version_text() << "\n";
  return kExitOk;
}

int run_autocomplete(Context& context, const Invocation& invocation) {
  if (invocation.flag("bash")) {
    context.world.out << bash_script();
    return kExitOk;
  }
  std::vector<std::string> words;
  for (const json::value& word : invocation.args.at("words").as_array())
    words.emplace_back(word.as_string());
  for (const std::string& line : completions(invocation.scope, words))
    context.world.out << line << "\n";
  return kExitOk;
}

int run_cookie_sources(Context& context, const Invocation& invocation) {
  const Surroundings& world = context.world;
  const transport::CookieSearch search = cookie_search(world, invocation.globals);
  print_own_banner(context, invocation);
  std::ostream& out = world.out;
  out << heading(context, "Cookie File") << "\n\n";
  out << "Effective user: " << transport::user_name(::geteuid()) << "\n";
  out << "Effective home directory: " << transport::home_directory() << "\n";
  for (const std::string& path : search.files) {
    const transport::CookieFileFacts facts = transport::cookie_file_facts(path);
    out << "Cookie file path: " << path << "\n";
    out << "Cookie file exists? " << yes_no(facts.exists) << "\n";
    if (!facts.exists) continue;
    out << "Cookie file type: " << (facts.regular ? "regular" : "other") << "\n";
    out << "Cookie file access: " << access_text(facts) << "\n";
    out << "Cookie file owner: " << facts.owner << "\n";
    out << fmt::format("Cookie file mode: {:03o}\n", facts.mode);
    out << "Cookie file size: " << facts.size << "\n";
  }
  out << "\n" << heading(context, "Cookie CLI Switch") << "\n\n";
  out << "--erlang-cookie value set? " << yes_no(!search.option.empty()) << "\n";
  out << "--erlang-cookie value length: " << search.option.size() << "\n";
  out << "\n" << heading(context, "Env variable ") << "\n\n";
  out << "RABBITMQ_ERLANG_COOKIE value set? " << yes_no(!search.environment.empty()) << "\n";
  out << "RABBITMQ_ERLANG_COOKIE value length: " << search.environment.size() << "\n\n";
  const auto cookie = transport::find_cookie(search);
  if (!cookie) {
    world.err << "Error:\n" << cookie.error().text << "\n";
    return kExitConfig;
  }
  out << heading(context, "Effective cookie") << "\n\n";
  out << "Used: " << cookie->describe() << "\n";
  out << "Erlang cookie hash: " << cookie->erlang_hash() << "\n";
  return kExitOk;
}

int run_static_list(Context& context, const Invocation& invocation) {
  const bool hashes = invocation.command->name == "list_hashes";
  print_banner(context, invocation,
               hashes ? "Listing supported hash algorithms ..." : "Listing supported ciphers ...");
  context.world.out << fmt::format("[{}]\n", fmt::join(hashes ? config::encryption_hashes() : config::encryption_ciphers(), ","));
  return kExitOk;
}

/// Values are Erlang terms, as 3.10.8 takes and shows them.
int run_encryption(Context& context, const Invocation& invocation) {
  const bool encodes = invocation.command->name.starts_with("en");
  const bool for_conf = invocation.command->name.ends_with("_conf_value");
  constexpr std::string_view kConfTag = "encrypted:";
  config::Encryption how;
  how.passphrase = invocation.text("passphrase");
  if (const std::string cipher = invocation.text("cipher"); !cipher.empty()) how.cipher = cipher;
  if (const std::string hash = invocation.text("hash"); !hash.empty()) how.hash = hash;
  if (const json::value* iterations = invocation.args.if_contains("iterations"))
    how.iterations = static_cast<int>(std::clamp<std::int64_t>(iterations->as_int64(), 0, INT32_MAX));
  auto value = config::parse_term(invocation.text("value") + ".", "value");
  // A value for rabbitmq.conf is a text, which may be written without Erlang's quotes.
  if (const std::string text = invocation.text("value"); for_conf && !text.starts_with('"') && !text.starts_with("<<") &&
                                                         (encodes || !text.starts_with('{')))
    value = config::Term{config::Term::Kind::binary, text.substr(!encodes && text.starts_with(kConfTag) ? kConfTag.size() : 0), {}};
  if (!value) return usage_error(context, invocation, "Error (argument validation): the value is not an Erlang term");
  print_banner(context, invocation, encodes ? "Encrypting value ..." : "Decrypting value...");
  const auto failed = [&](const Error& error) -> int {
    if (error.code != Errc::corruption) return usage_error(context, invocation, "Error (argument validation): Bad argument: " + error.text);
    context.world.err << "Error:\n" << error.text << "\n";
    return kExitUnavailable;
  };
  if (encodes) {
    const auto sealed = config::encrypt_term(*value, how);
    if (!sealed) return failed(sealed.error());
    if (for_conf) context.world.out << kConfTag << *sealed << "\n";
    else context.world.out << "{encrypted,<<\"" << *sealed << "\">>}\n";
    return kExitOk;
  }
  const config::Term& inner = value->is_tuple(2) && value->items[0].text == "encrypted" ? value->items[1] : *value;
  const auto plain = config::decrypt_term(inner.text, how);
  if (!plain) return failed(plain.error());
  context.world.out << (for_conf && plain->is_scalar() ? plain->text : config::show_term(*plain)) << "\n";
  return kExitOk;
}

int run_no_longer(Context& context, const Invocation&) {
  context.world.out << "This command does nothing.\n";
  return kExitOk;
}

}  // namespace warren::ctl
