// What a node's host gives it, and answers that go on until somebody has seen enough.
#include <fmt/format.h>
#include <sys/socket.h>

#include <algorithm>
#include <ostream>

#include "base/json_text.h"
#include "base/plumbing/json_reader.h"
#include "base/plumbing/strings.h"
#include "cluster/transport/sockets/resolver.h"
#include "node/ctl/invocation/context.h"
#include "node/ctl/output/format.h"
#include "node/ctl/runners/runners.h"
#include "node/ctl/runners/show.h"

namespace warren::ctl {
namespace {

/// Connects, asks, and gives what `key` holds in the answer; `outcome.exit` says whether there is
/// one.
json::value inquire(Context& context, const Invocation& invocation, std::string_view key,
                    Outcome& outcome) {
  outcome.exit = connect(context, invocation);
  if (outcome.exit == kExitOk) outcome = ask(context, invocation, call_args(invocation));
  return value_in(outcome.result, key);
}

/// The answer as programs read it, beside who gave it.
json::object ok_result(const Context& context, std::string_view key, json::value value) {
  json::object result{{"result", "ok"}, {"node", context.node}};
  result[key] = std::move(value);
  return result;
}

}  // namespace

int run_resolve(Context& context, const Invocation& invocation) {
  const std::string given =
      invocation.args.contains("address_family") ? invocation.text("address_family") : "IPv4";
  std::string family = given;
  std::transform(family.begin(), family.end(), family.begin(),
                 [](unsigned char c) { return std::tolower(c); });
  if (family != "ipv4" && family != "ipv6")
    return bad_argument(
        context, invocation,
        fmt::format("unsupported IP address family {}. Valid values are: ipv4, ipv6", given));
  json::array addresses;
  if (invocation.flag("offline")) {
    print_banner(context, invocation,
                 "Resolving hostname {hostname} to {address_family|IPv4} addresses...");
    const auto found =
        transport::resolve_host(invocation.text("hostname"), family == "ipv6" ? AF_INET6 : AF_INET);
    if (!found)
      return print_error(
          context, invocation,
          make_error(found.error().code, "Hostname does not resolve (" + found.error().text + ")"));
    for (const std::string& address : *found) addresses.emplace_back(address);
  } else {
    if (const int failed = connect(context, invocation); failed != kExitOk) return failed;
    const Outcome outcome = ask(context, invocation,
                                {{"hostname", invocation.args.at("hostname")},
                                 {"family", family},
                                 {"timeout_ms", timeout_of(invocation)}});
    if (outcome.exit != kExitOk) return outcome.exit;
    addresses = array_in(outcome.result, "addresses");
  }
  json::object result = ok_result(context, "addresses", addresses);
  result["hostname"] = invocation.args.at("hostname");
  result["address_family"] = given;
  if (print_formatted(context, invocation, result)) return kExitOk;
  for (const json::value& address : addresses) context.world.out << plain_text(address) << "\n";
  return kExitOk;
}

int run_resolver_info(Context& context, const Invocation& invocation) {
  if (const int failed = connect(context, invocation); failed != kExitOk) return failed;
  const Outcome outcome = ask(context, invocation, call_args(invocation));
  if (outcome.exit != kExitOk) return outcome.exit;
  if (print_formatted(context, invocation, ok_result(context, "resolver", outcome.result)))
    return kExitOk;
  context.world.out << heading(context, "Runtime Hostname Resolver (inetrc) Settings") << "\n\n"
                    << "Lookup order: " << text_at(outcome.result, "lookup") << "\n"
                    << "Hosts file: " << text_at(outcome.result, "hosts_file") << "\n"
                    << "Resolver conf file: " << text_at(outcome.result, "resolv_conf") << "\n"
                    << "Cache size: \n\n"
                    << heading(context, "inetrc File Host Entries") << "\n\n(none)\n";
  return kExitOk;
}

int run_interfaces(Context& context, const Invocation& invocation) {
  Outcome outcome;
  const json::value interfaces = inquire(context, invocation, "interfaces", outcome);
  if (outcome.exit != kExitOk) return outcome.exit;
  if (print_formatted(context, invocation, ok_result(context, "interfaces", interfaces)))
    return kExitOk;
  if (!interfaces.is_object()) return kExitOk;
  std::ostream& out = context.world.out;
  for (const auto& [name, one] : interfaces.get_object()) {
    out << heading(context, fmt::format("Interface {}", std::string_view(name))) << "\n\n";
    if (const std::string hardware = text_at(one, "hwaddr"); !hardware.empty())
      out << "hwaddr: " << hardware << "\n";
    const json::array& addresses = array_in(one, "addresses");
    for (auto address = addresses.rbegin(); address != addresses.rend(); ++address) {
      for (const char* key : {"broadaddr", "netmask", "addr"}) {
        if (const std::string text = text_at(*address, key); !text.empty())
          out << key << ": " << text << "\n";
      }
    }
    out << "flags: " << text_at(one, "flags") << "\n\n\n";
  }
  return kExitOk;
}

int run_os_env(Context& context, const Invocation& invocation) {
  Outcome outcome;
  const json::value variables = inquire(context, invocation, "variables", outcome);
  if (outcome.exit != kExitOk) return outcome.exit;
  if (print_formatted(context, invocation, ok_result(context, "variables", variables)))
    return kExitOk;
  if (!variables.is_object() || variables.get_object().empty()) {
    context.world.out << "Node " << context.node
                      << " reported no relevant environment variables.\n";
    return kExitOk;
  }
  for (const auto& [name, value] : variables.get_object())
    context.world.out << std::string_view(name) << "=" << plain_text(value) << "\n";
  return kExitOk;
}

int run_cipher_suites(Context& context, const Invocation& invocation) {
  const std::string format = to_lower(invocation.text("format"));
  if (format == "erlang" || format == "map")
    return usage_error(
        context, invocation,
        "Error: this server's TLS library is OpenSSL; only --format openssl is supported.");
  if (!format.empty() && format != "openssl")
    return bad_argument(context, invocation, "Format must be one of: openssl, erlang or map");
  return run_lines(context, invocation);
}

int run_certificates(Context& context, const Invocation& invocation) {
  Outcome outcome;
  const json::value listeners = inquire(context, invocation, "certificates", outcome);
  if (outcome.exit != kExitOk) return outcome.exit;
  if (invocation.globals.formatter != "erlang" && print_formatted(context, invocation, listeners))
    return kExitOk;
  std::vector<Term> maps;
  for (const json::value& listener : listeners.is_array() ? listeners.get_array() : json::array()) {
    std::vector<Term> parts;
    const auto add = [&parts](const char* key, Term value) {
      parts.push_back(Term::atom(key));
      parts.push_back(std::move(value));
    };
    for (const char* key : {"cacertfile", "certfile", "interface"})
      add(key, Term::binary(exact_text_at(listener, key)));
    add("node", Term::atom(text_at(listener, "node")));
    add("port", Term::number(std::to_string(integer_in(listener, "port"))));
    add("protocol", Term::atom(text_at(listener, "protocol")));
    add("purpose", Term::binary(exact_text_at(listener, "purpose")));
    maps.push_back(Term::map(std::move(parts)));
  }
  // Without any it is an empty map there, not an empty list.
  context.world.out << (maps.empty() ? "#{}" : pretty(Term::list(std::move(maps)))) << "\n";
  return kExitOk;
}

int run_auth_attempts(Context& context, const Invocation& invocation) {
  if (const int failed = connect(context, invocation); failed != kExitOk) return failed;
  json::array attempts;
  const Outcome outcome = ask(context, invocation, call_args(invocation),
                              [&](const json::object& row) { attempts.emplace_back(row); });
  if (outcome.exit != kExitOk) return outcome.exit;
  const Globals& globals = invocation.globals;
  if (globals.formatter == "json") {
    context.world.out << json_text(ok_result(context, "attempts", std::move(attempts)))
                      << "\n";
    return kExitOk;
  }
  if (attempts.empty() && !invocation.machine() && globals.formatter != "erlang") {
    context.world.out << "Node " << context.node << " reported no authentication attempt stats\n";
    return kExitOk;
  }
  const Command& command = *invocation.command;
  const auto columns =
      columns_of(invocation.flag("by_source") ? command.columns : command.default_columns);
  const auto formatter =
      make_formatter(globals.formatter, context.world.out, columns,
                     {!globals.silent && !globals.no_headers, context.world.out_is_tty});
  for (const json::value& row : attempts) formatter->row(row.get_object());
  formatter->end();
  return kExitOk;
}

int run_log_stream(Context& context, const Invocation& invocation) {
  Invocation said = invocation;
  if (invocation.args.contains("duration"))
    said.args["for"] = fmt::format(" for {} seconds", invocation.text("duration"));
  if (const int failed = connect(context, said); failed != kExitOk) return failed;
  json::object args = call_args(invocation);
  rename_key(args, "duration", "duration_s");
  return ask(context, said, std::move(args),
             [&](const json::object& row) {
               context.world.out << exact_text_at(row, "line") << "\n" << std::flush;
             })
      .exit;
}

namespace {

/// A field of an AMQP table in an event is the text of its Erlang term, as RabbitMQ gives it.
json::value event_value(const json::value& value) {
  if (!value.is_array()) return value;
  json::array out;
  for (const json::value& item : value.get_array()) {
    const Term fields = cell_term({"", Column::Kind::table}, json::array{item});
    const bool field = item.is_array() && fields.parts.size() == 1;
    out.push_back(field ? json::value(flat(fields.parts.front())) : item);
  }
  return out;
}

}  // namespace

int run_event_stream(Context& context, const Invocation& invocation) {
  if (const int failed = connect(context, invocation); failed != kExitOk) return failed;
  json::object args = call_args(invocation);
  rename_key(args, "duration", "duration_s");
  return ask(context, invocation, std::move(args),
             [&](const json::object& row) {
               const json::value* event = row.if_contains("event");
               if (event == nullptr || !event->is_object()) return;
               json::object shown;
               for (const auto& [key, value] : event->get_object()) shown[key] = event_value(value);
               context.world.out << json_text(shown) << "\n" << std::flush;
             })
      .exit;
}

}  // namespace warren::ctl
