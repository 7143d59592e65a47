// Queues, connections, policies, definitions, limits of the node.
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cctype>
#include <fstream>
#include <istream>
#include <optional>
#include <ostream>
#include <sstream>

#include "base/json_limits.h"
#include "base/json_text.h"
#include "base/lenient_json.h"
#include "base/plumbing/durable_file.h"
#include "base/plumbing/json_reader.h"
#include "base/plumbing/strings.h"
#include "cluster/transport/calls/packed_text.h"
#include "node/config/formats/text_file.h"
#include "node/ctl/invocation/context.h"
#include "node/ctl/output/external_term.h"
#include "node/ctl/output/terminal.h"
#include "node/ctl/runners/policy_changes.h"
#include "node/ctl/runners/runners.h"
#include "node/ctl/runners/show.h"

namespace warren::ctl {
namespace {

/// Reads in blocks, because the standard input costs several library calls for each single character.
std::string read_to_end(std::istream& in) {
  std::string text;
  std::array<char, 64 << 10> block{};
  while (in) {
    in.read(block.data(), block.size());
    text.append(block.data(), static_cast<std::size_t>(in.gcount()));
  }
  return text;
}

/// The result is a number under `key`, said as `text`, whose {} it replaces.
int run_counted(Context& context, const Invocation& invocation, const std::string& banner,
                json::object args, std::string text, std::string_view key) {
  if (const int failed = connect(context, invocation); failed != kExitOk) return failed;
  Command command = *invocation.command;
  command.banner = banner;
  Invocation said = invocation;
  said.command = &command;
  const Outcome outcome = ask(context, said, std::move(args));
  if (outcome.exit != kExitOk) return outcome.exit;
  if (print_formatted(context, invocation, outcome.result)) return kExitOk;
  const json::value* count = outcome.result.is_object() ? outcome.result.get_object().if_contains(key) : nullptr;
  const bool is_unknown = count != nullptr && count->is_null();
  std::string number = is_unknown ? "an unknown number of" : std::to_string(integer_in(outcome.result, key));
  if (count != nullptr && text_in(outcome.result.get_object(), "counts") == "estimated") number = "an estimated " + number;
  context.world.out << text.replace(text.find("{}"), 2, number) << "\n";
  return kExitOk;
}

/// "1GB" stays text, "1000" becomes a number; the node knows the units.
json::value size_value(const std::string& text) {
  const auto number = number_from<std::int64_t>(text);
  return number ? json::value(*number) : json::value(text);
}

/// Definitions travel as JSON or as a term of Erlang's.
struct Format {
  bool erlang{false};
  std::string_view name() const { return erlang ? "Erlang term format" : "JSON"; }
};
std::optional<Format> format_of(const Invocation& invocation) {
  const std::string name = to_lower(invocation.text("format"));
  if (name.empty() || name == "json") return Format{false};
  if (name == "erlang") return Format{true};
  return std::nullopt;
}
Result<json::value> from_json(const std::string& text) {
  auto plain = config::plain_text(text);
  if (!plain) return plain.error();
  return parse_lenient_json(*plain, false);
}
int bad_format(Context& context, const Invocation& invocation) {
  return bad_argument(context, invocation, "Format should be either json or erlang");
}

bool looks_like_size(const std::string& text) {
  return !text.empty() && std::isdigit(static_cast<unsigned char>(text.front())) != 0;
}

}  // namespace

int run_delete_queue(Context& context, const Invocation& invocation) {
  json::object args = call_args(invocation);
  const bool empty = invocation.flag("if_empty");
  const bool unused = invocation.flag("if_unused");
  std::string when;
  if (empty && unused) when = "if queue is empty and if queue is unused ";
  if (empty && !unused) when = "if queue is empty ";
  if (!empty && unused) when = "if queue is unused ";
  return run_counted(context, invocation,
                     "Deleting queue '{name}' on vhost '{vhost}' " + when + "...", std::move(args),
                     "Queue was successfully deleted with {} ready messages", "messages");
}

/// A connection may have gone by itself, but what is neither its pid nor its name is a mistake.
int run_close_connection(Context& context, const Invocation& invocation) {
  if (const int failed = connect(context, invocation); failed != kExitOk) return failed;
  const Outcome outcome = ask(context, invocation, call_args(invocation));
  if (outcome.exit != kExitOk) return outcome.exit;
  const std::string pid = invocation.text("pid");
  if (integer_in(outcome.result, "closed") == 0 && !pid.starts_with('<'))
    return print_error(context, invocation,
                       make_error(Errc::not_found, fmt::format("'{}' is neither the pid nor the name of a connection", pid)));
  (void)print_formatted(context, invocation, outcome.result);
  return kExitOk;
}

int run_close_all(Context& context, const Invocation& invocation) {
  json::object args = call_args(invocation);
  rename_key(args, "per_connection_delay", "per_connection_delay_ms");
  const std::string which = invocation.text("limit").empty() ? "all" : "{limit}";
  const std::string where =
      invocation.flag("global") ? "to node {node} (across all vhosts)" : "in vhost {vhost}";
  return run_counted(context, invocation,
                     "Closing " + which + " connections " + where + ", reason: {reason}...",
                     std::move(args), "Closed {} connections", "closed");
}

int run_export_definitions(Context& context, const Invocation& invocation) {
  const std::string file = invocation.text("file").empty() ? "-" : invocation.text("file");
  const auto format = format_of(invocation);
  if (!format) return bad_format(context, invocation);
  if (const int failed = connect(context, invocation); failed != kExitOk) return failed;
  if (file != "-")
    print_banner(context, invocation,
                 fmt::format("Exporting definitions in {} to a file at \"{{file}}\" ...", format->name()));
  json::object args{{"timeout_ms", timeout_of(invocation)}};
  const Outcome outcome = ask(context, invocation, std::move(args));
  if (outcome.exit != kExitOk) return outcome.exit;
  const std::string text = format->erlang ? to_external_term(outcome.result) : json_text(outcome.result);
  if (file == "-") {
    TerminalBuffer::write_document(context.world.out, text);
    if (!format->erlang) context.world.out << "\n";
    return kExitOk;
  }
  // Password hashes are in it: for the owner only.
  const int fd = ::open(file.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  const bool written = fd >= 0 && write_all(fd, text) && sync_if_possible(fd);  // it may be a pipe
  if (fd >= 0) ::close(fd);
  if (written) return kExitOk;
  context.world.err << "Error:\ncannot write " << file << "\n";
  return kExitData;
}

int run_import_definitions(Context& context, const Invocation& invocation) {
  const std::string file = invocation.text("file");
  const auto format = format_of(invocation);
  if (!format) return bad_format(context, invocation);
  std::string text;
  if (file.empty() || file == "-") {
    text = read_to_end(context.world.in);
  } else {
    std::ifstream in(file, std::ios::binary);
    if (in) text = read_to_end(in);
    if (!in.is_open() || in.bad()) {
      context.world.err << "Error:\nFile " << file << " does not exist or cannot be read\n";
      return kExitData;
    }
  }
  auto definitions = format->erlang ? from_external_term(text) : from_json(text);
  if (definitions && !definitions->is_object())
    definitions = make_error(Errc::invalid_argument, "definitions must be an object with users, queues ...");
  if (!definitions) {
    context.world.err << fmt::format("Error:\nFailed to deserialise input (format: {}) (error: {})\n", format->name(),
                                     definitions.error().text);
    return kExitData;
  }
  // A call takes 16 MiB; a backup of a large cluster is longer.
  constexpr std::size_t kPlainMost = 8 << 20;
  const bool large = text.size() > kPlainMost;
  json::object args{{large ? "packed_definitions" : "definitions",
                     large ? json::value(transport::pack_text(json::serialize(*definitions))) : std::move(*definitions)},
                    {"skip_if_unchanged", invocation.flag("skip_if_unchanged")},
                    {"timeout_ms", timeout_of(invocation)}};
  const std::string_view from = file.empty() || file == "-" ? "standard input" : "a file at \"{file}\"";
  return run_import_with_report(context, invocation,
                                fmt::format("Importing definitions in {} from {} ...", format->name(), from), std::move(args));
}

int run_set_memory(Context& context, const Invocation& invocation) {
  const std::string value = invocation.text("value");
  const std::string amount = invocation.text("amount");
  json::object args{{"timeout_ms", timeout_of(invocation)}};
  if (value == "absolute") {
    if (amount.empty())
      return usage_error(context, invocation, "Error (argument validation): not enough arguments.");
    if (!looks_like_size(amount))
      return bad_argument(context, invocation, "absolute needs a size, such as 1GB");
    args["absolute"] = size_value(amount);
    return run_with_banner(context, invocation,
                           "Setting memory threshold on {node} to {amount} bytes ...",
                           std::move(args));
  }
  const auto fraction = number_from<double>(value);
  if (!amount.empty() || !fraction) {
    return bad_argument(context, invocation, "The argument must be a number");
  }
  if (*fraction < 0 || *fraction > 1) {
    return bad_argument(context, invocation,
                        "The threshold should be a fraction between 0.0 and 1.0");
  }
  args["relative"] = *fraction;
  return run_with_banner(context, invocation, "Setting memory threshold on {node} to {value} ...",
                         std::move(args));
}

int run_set_disk(Context& context, const Invocation& invocation) {
  const std::string value = invocation.text("value");
  const std::string amount = invocation.text("amount");
  json::object args{{"timeout_ms", timeout_of(invocation)}};
  if (value == "mem_relative") {
    const double fraction = number_from<double>(amount).value_or(-1);
    if (fraction < 0) {
      return bad_argument(context, invocation, "mem_relative needs a number");
    }
    args["mem_relative"] = fraction;
    return run_with_banner(context, invocation,
                           "Setting disk free limit on {node} to {amount} times the total RAM ...",
                           std::move(args));
  }
  if (!amount.empty() || !looks_like_size(value)) {
    return bad_argument(context, invocation, "a size is needed, such as 1GB");
  }
  args["absolute"] = size_value(value);
  return run_with_banner(context, invocation,
                         "Setting disk free limit on {node} to {value} bytes ...", std::move(args));
}

}  // namespace warren::ctl
