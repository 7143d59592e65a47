#include "node/ctl/invocation/dry_run.h"

#include <fmt/format.h>

#include <ostream>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "base/text.h"

namespace warren::ctl {
namespace {

constexpr Millis kDryRunConnectMs = 5'000, kDryRunCallMs = 60'000;
constexpr std::string_view kNothingWasDone = "Dry run: nothing was done.\n";

bool is_quiet_run(const Invocation& invocation) {
  return invocation.globals.quiet || invocation.globals.silent;
}

}  // namespace

DryRun::DryRun(Context& context, const Invocation& invocation)
    : context_(context),
      invocation_(invocation),
      node_(full_node_name(context.world, invocation.globals, invocation.globals.node)) {
  context_.node = node_;
}

std::string DryRun::node_in(std::string_view key) const {
  return full_node_name(context_.world, invocation_.globals, invocation_.text(key));
}

json::value DryRun::ask(const std::string& method, const json::object& args, json::array* rows) {
  if (failure_) return {};
  if (context_.client == nullptr && !try_connect(context_, invocation_, kDryRunConnectMs)) {
    failure_ = make_error(Errc::unavailable, "the node cannot be reached");
    return {};
  }
  const auto take = [rows](json::object row) {
    if (rows != nullptr) rows->push_back(std::move(row));
  };
  const Millis limit = timeout_of(invocation_);
  auto answer = context_.client->call(method, args, take, limit == 0 ? kDryRunCallMs : limit);
  if (answer) return std::move(*answer);
  failure_ = answer.error();
  if (rows != nullptr) rows->clear();
  return {};
}

json::array DryRun::list(const std::string& method, const json::object& args) {
  json::array rows;
  ask(method, args, &rows);
  return rows;
}

bool DryRun::turn_to(const std::string& node) {
  Invocation other = invocation_;
  other.globals.node = node;
  Context there{context_.world, nullptr, node, true};
  if (!try_connect(there, other, kDryRunConnectMs)) return false;
  const auto runs = there.client->call("is_running", {}, {}, kDryRunConnectMs);
  if (!runs || !flag_in(*runs, "result")) return false;
  context_.client = std::move(there.client);
  return true;
}

void DryRun::say(std::string effect) {
  if (!failure_) effects_.push_back(std::move(effect));
}

void DryRun::count(const std::string& kind, std::optional<std::uint64_t> more) {
  std::optional<std::uint64_t>& sum = counts_.try_emplace(kind, 0).first->second;
  sum = sum && more && !failure_ ? std::optional(*sum + *more) : std::nullopt;
}

void DryRun::add_plan_of(std::string_view verb, const json::array& path, const json::object& body,
                         const json::object& query) {
  json::object request{{"verb", verb}};
  request["path"] = path;
  request["body"] = body;
  request["query"] = query;
  const json::value plan = ask("request_plan", request);
  for (std::string& effect : texts_in(plan, "effects")) say(std::move(effect));
  for (const auto& field : object_in(plan, "counts"))
    count(field.key(),
          field.value().is_number() ? std::optional(natural_of(field.value())) : std::nullopt);
}

void DryRun::refuse(std::string reason) {
  if (!failure_) failure_ = make_error(Errc::conflict, std::move(reason));
}

bool DryRun::would_fail() const {
  return failure_ && (failure_->code == Errc::not_found || failure_->code == Errc::conflict ||
                      failure_->code == Errc::invalid_argument);
}

json::object DryRun::as_json() const {
  json::object out{{"dry_run", true}, {"has_plan", true}};
  if (failure_) out[would_fail() ? "would_fail" : "incomplete"] = failure_->text;
  json::array effects;
  json::object counts;
  if (!would_fail()) {
    effects = json::array(effects_.begin(), effects_.end());
    for (const auto& [kind, count] : counts_)
      counts[kind] = count && !failure_ ? json::value(*count) : json::value();
  }
  out["effects"] = std::move(effects);
  out["counts"] = std::move(counts);
  return out;
}

int DryRun::print() const {
  if (effects_.empty() && counts_.empty() && !failure_)
    return print_line_checked(context_, invocation_);
  const json::object plan = as_json();
  if (print_json_success(context_, invocation_, plan)) return kExitOk;
  std::ostream& out = context_.world.out;
  for (const std::string& effect : texts_in(plan, "effects")) out << one_line(effect) << "\n";
  for (const auto& field : object_in(plan, "counts"))
    out << fmt::format(
        "Affected {}: {}\n", std::string_view(field.key()),
        field.value().is_null() ? "unknown" : std::to_string(natural_of(field.value())));
  if (would_fail())
    out << "The command would fail: " << one_line(failure_->text) << "\n";
  else if (failure_)
    context_.world.err << "Warning: not all effects are known: " << one_line(failure_->text)
                       << "\n";
  if (!is_quiet_run(invocation_)) out << kNothingWasDone;
  return kExitOk;
}

int run_dry(Context& context, const Invocation& invocation) {
  if (invocation.command->plan == nullptr) return print_line_checked(context, invocation);
  DryRun run(context, invocation);
  invocation.command->plan(run);
  return run.print();
}

int print_line_checked(Context& context, const Invocation& invocation) {
  if (context.node.empty())
    context.node = full_node_name(context.world, invocation.globals, invocation.globals.node);
  if (!print_json_success(context, invocation, {{"dry_run", true}, {"has_plan", false}}) &&
      !is_quiet_run(invocation))
    context.world.out << kNothingWasDone << "Only the command line was checked.\n";
  return kExitOk;
}

}  // namespace warren::ctl
