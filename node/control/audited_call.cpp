#include "node/control/audited_call.h"

#include <algorithm>
#include <atomic>
#include <boost/json.hpp>
#include <string>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "node/control/admin.h"

namespace warren::server {

namespace json = boost::json;

namespace {

bool only_reads(std::string_view method, const json::object& args) {
  const AdminMethod* found = find_admin_method(method);
  if (found == nullptr) return false;
  // Other methods ignore `dry_run`, so it must not keep their changes out of the log.
  return found->effect == Effect::reads ||
         (found->effect == Effect::changes_unless_dry_run && flag_in(args, "dry_run"));
}

// The arguments that are logged, in the order in which they appear. `value` is not among them: it
// may be a URI with a password.
// clang-format off
constexpr std::string_view kAuditedArguments[] = {
    "username", "vhost", "into_vhost", "name", "queue", "component", "exchange", "connection", "pid",
    "node", "node_type", "pairs", "tags", "configure", "write", "read", "pattern", "definition",
    "priority", "apply_to", "description", "default_queue_type", "limit", "policy", "target",
    "vhost_pattern", "queue_pattern", "strategy", "count", "partitions", "global", "offline", "ids",
    "relative", "absolute", "mem_relative", "resource", "active", "level", "category", "enabled",
    "backup_id", "backup_file", "message_count", "file_bytes", "complete", "reason", "filter",
    "addresses", "discard_data", "rotate", "revoke", "link_id", "client_id", "rate", "cancel",
    "message_ids", "base64", "place", "all"};
// clang-format on
constexpr std::string_view kAuditedResults[] = {
    "purged",    "messages", "moved",    "closed",    "cleared",  "sent",  "kept",
    "cancelled", "released", "too_late", "uncertain", "finished", "counts"};

void add_audited_value(AuditLine& line, std::string_view key, const json::value* value) {
  if (value == nullptr || value->is_null()) return;
  const auto is_text = [](const json::value& one) { return one.is_string(); };
  boost::system::error_code no_integer;
  const auto integer = value->to_number<std::int64_t>(no_integer);
  if (value->is_string()) {
    line.add(key, value->get_string());
  } else if (value->is_bool()) {
    line.add_flag(key, value->get_bool());
  } else if (!no_integer) {
    line.add_number(key, integer);
  } else if (value->is_array() && std::ranges::all_of(value->get_array(), is_text)) {
    std::string words;
    for (const auto& word : value->get_array())
      words.append(words.empty() ? "" : ",").append(std::string_view(word.get_string()));
    line.add(key, words);
  } else if (value->is_double()) {
    line.add(key, fmt::format("{}", value->get_double()));
  } else {
    line.add(key, json::serialize(*value));
  }
}

class AuditedSink final : public transport::CallSink {
 public:
  AuditedSink(Logger& log, AuditLine line, std::shared_ptr<transport::CallSink> sink)
      : log_(log), line_(std::move(line)), sink_(std::move(sink)) {}
  /// A call whose caller has gone may be abandoned half done.
  ~AuditedSink() override {
    if (!ended_) line_.write_failed(log_, caller(), Errc::cancelled);
  }

  bool row(const json::object& row) override { return sink_->row(row); }
  void done(const json::value& result) override {
    if (!ended_.exchange(true)) {
      if (const auto* figures = result.if_object())
        for (const auto key : kAuditedResults)
          add_audited_value(line_, key, figures->if_contains(key));
      line_.write(log_, caller());
    }
    sink_->done(result);
  }
  void on_failure(const Error& error) override {
    if (!ended_.exchange(true)) line_.write_failed(log_, caller(), error.code);
    sink_->fail(error);
  }
  bool closed() const override { return sink_->closed(); }
  Millis deadline_ms() const override { return sink_->deadline_ms(); }
  const transport::PeerIdentity& peer() const override { return sink_->peer(); }
  Actor caller() const override { return sink_->caller(); }

 private:
  Logger& log_;
  AuditLine line_;
  const std::shared_ptr<transport::CallSink> sink_;
  std::atomic<bool> ended_{false};
};

}  // namespace

std::optional<AuditLine> call_line(std::string_view method, const json::object& args) {
  if (only_reads(method, args)) return std::nullopt;
  AuditLine line(method);
  for (const auto key : kAuditedArguments) add_audited_value(line, key, args.if_contains(key));
  if (method == "apply_definitions")
    for (const char* key : {"vhosts", "all_vhosts", "prune", "force"})
      add_audited_value(line, key, args.if_contains(key));
  if (method == "put_user")  // it replaces the user, with or without a password
    line.add_flag("can_log_in",
                  args.contains("password") || !text_in(args, "password_hash").empty());
  return line;
}

std::shared_ptr<transport::CallSink> audited(Logger& log, std::string_view method,
                                             const json::object& args,
                                             std::shared_ptr<transport::CallSink> sink) {
  if (method == "alter_queue") return sink;  // It writes a line for each queue that it alters.
  auto line = call_line(method, args);
  if (!line || !sink->caller().audited()) return sink;
  // The call that turns the audit log off could not be written after it has ended.
  if (method == "set_log_level" && text_in(args, "category") == "audit")
    AuditLine(*line).add("outcome", "requested").write(log, sink->caller());
  return std::make_shared<AuditedSink>(log, std::move(*line), std::move(sink));
}

}  // namespace warren::server
