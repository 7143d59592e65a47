#include "node/ctl/runners/queue_messages.h"

#include <fmt/format.h>

#include <algorithm>
#include <ostream>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "base/plumbing/strings.h"
#include "base/text.h"
#include "node/ctl/invocation/row_printer.h"
#include "node/ctl/invocation/time_argument.h"
#include "node/ctl/jobs/cluster_link.h"
#include "node/ctl/output/format.h"
#include "node/ctl/runners/show.h"
#include "node/message/search_tally.h"

namespace warren::ctl {
namespace {

constexpr std::int64_t kMessagesPerCall = 1'000;

bool is_message_id(std::string_view word) {
  const std::vector<std::string_view> parts = split_text(word, '-');
  return parts.size() == 2 && number_from<std::uint64_t>(parts[0]) &&
         number_from<std::uint64_t>(parts[1]).value_or(0) != 0;
}

/// Asks the queue's leader for one portion after the other, up to the message that was the newest
/// at the first call.
class QueueSearch {
 public:
  QueueSearch(ClusterLink& link, json::object args) : link_(link), args_(std::move(args)) {}

  bool has_ended() const { return has_ended_; }
  std::string next() const { return text_at(args_, "from"); }
  std::string progress() const {
    return fmt::format("Examined {} messages, at most {} left", tally_.examined, tally_.left);
  }

  /// Returns the exit code.
  int ask_portion(std::int64_t most, json::array& rows) {
    args_["limit"] = std::min(most, kMessagesPerCall);
    const Outcome outcome = link_.ask("search_messages", args_, &rows);
    if (outcome.exit != kExitOk) return outcome.exit;
    tally_.add(outcome.result.as_object());
    args_["from"] = text_at(outcome.result, "next");
    args_["until"] = text_at(outcome.result, "until");
    has_ended_ = next().empty();
    return kExitOk;
  }

  void warn_of_unread(std::ostream& err) const {
    for (const auto& [reason, count] : tally_.unread)
      err << fmt::format(
          "Warning: {} of the messages could not be read in full, because {}\n", plain_text(count),
          reason == "too_large" ? "they are larger than 64 MiB when unpacked"
          : reason == "damaged" ? "their compressed bodies are damaged"
                                : "they are compressed in a format other than gzip and zlib");
  }

 private:
  ClusterLink& link_;
  json::object args_;
  SearchTally tally_;
  bool has_ended_{false};
};

/// Moves portions of messages, and adds up the results.
class MessageMover {
 public:
  MessageMover(ClusterLink& link, Progress& progress, const Invocation& invocation)
      : link_(link), progress_(progress), invocation_(invocation) {}

  /// `choice` has the method's argument `all` or `ids`. Returns the exit code.
  int move(json::object choice) {
    for (const char* key : {"name", "target"}) choice[key] = invocation_.text(key);
    choice["vhost"] = invocation_.globals.vhost;
    choice["refuse_drops"] = !invocation_.flag("allow_drops");
    for (bool has_more = true; has_more;) {
      const Outcome outcome = link_.ask("move_messages", choice);
      if (outcome.exit != kExitOk) return outcome.exit;
      moved_ += integer_in(outcome.result, "moved");
      missing_ += integer_in(outcome.result, "missing");
      is_uncertain_ |= flag_in(outcome.result, "uncertain") || link_.was_repeated();
      has_more = text_at(outcome.result, "more") == "true";
      for (const char* key : {"from", "until"}) choice[key] = integer_in(outcome.result, key);
      if (json::value* ids = choice.if_contains("ids")) {
        json::array& left = ids->as_array();
        left.erase(left.begin(),
                   left.begin() + std::min(integer_in(outcome.result, "at"), std::ssize(left)));
      }
      progress_.report(figures() + " ...");
    }
    return kExitOk;
  }

  int move_matches(std::ostream& err) {
    QueueSearch search(link_, {{"vhost", invocation_.globals.vhost},
                               {"name", invocation_.text("name")},
                               {"text", invocation_.text("text")},
                               {"truncate", 0}});
    while (!search.has_ended()) {
      json::array rows, ids;
      int code = search.ask_portion(kMessagesPerCall, rows);
      for (const json::value& row : rows) ids.push_back(row.at("id"));
      // An empty portion is passed on too, so that a missing target is reported at once.
      if (code == kExitOk && (!ids.empty() || !std::exchange(has_checked_target_, true)))
        code = move({{"ids", std::move(ids)}});
      if (code != kExitOk) return code;
      progress_.report(search.progress() + "; " + figures() + " ...");
    }
    search.warn_of_unread(err);
    return kExitOk;
  }

  std::string figures() const {
    return fmt::format(
        "Moved {} {}{}{}", moved_, moved_ == 1 ? "message" : "messages",
        missing_ == 0 ? "" : fmt::format("; {} no longer ready", missing_),
        is_uncertain_ ? "; a failover may have kept further moved messages out of this count" : "");
  }
  json::object result() const {
    json::object sums{{"moved", moved_}, {"missing", missing_}};
    if (is_uncertain_) sums["uncertain"] = true;
    return sums;
  }
  bool has_missed() const { return missing_ != 0; }

 private:
  ClusterLink& link_;
  Progress& progress_;
  const Invocation& invocation_;
  std::int64_t moved_{0}, missing_{0};
  bool has_checked_target_{false}, is_uncertain_{false};
};

}  // namespace

int run_list_messages(Context& context, const Invocation& invocation) {
  json::object args = call_args(invocation);
  std::int64_t rows_left = args.contains("limit") ? integer_in(args, "limit") : 100;
  if (rows_left < 1)
    return usage_error(context, invocation, "Error (argument validation): --limit must be above 0");
  if (!args.contains("truncate")) args["truncate"] = 64;
  int code = convert_time_arguments(context, invocation, args, {"time"});
  if (code == kExitOk) code = connect(context, invocation);
  if (code != kExitOk) return code;
  const RowPrinter printer(context, invocation);
  Progress progress(context.world, invocation);
  ClusterLink link(context, invocation, progress);
  QueueSearch search(link, std::move(args));
  while (code == kExitOk && rows_left > 0 && !search.has_ended()) {
    json::array rows;
    code = search.ask_portion(rows_left, rows);
    if (code != kExitOk) break;
    rows_left -= std::ssize(rows);
    for (const json::value& row : rows) printer.row(row.as_object());
    progress.report(search.progress() + " ...");
  }
  if (code == kExitOk) printer.end();
  search.warn_of_unread(context.world.err);
  if (!search.next().empty() && !invocation.globals.silent && !invocation.machine())
    context.world.err << "More messages may follow; continue with --from " << search.next() << "\n";
  return code;
}

int run_move_messages(Context& context, const Invocation& invocation) {
  const json::value given = invocation.args;
  const json::array& ids = array_in(given, "ids");
  const bool by_text = !invocation.text("text").empty();
  if (int{invocation.flag("all")} + int{by_text} + int{!ids.empty()} != 1)
    return usage_error(
        context, invocation,
        "Error: give either --all, --text or message ids, which list_messages shows");
  // The method would remove the messages instead.
  if (invocation.text("target").empty())
    return usage_error(context, invocation, "Error: the name of the target queue is empty");
  // The node would find a wrong id only after the portions before it have moved.
  for (const std::string& id : texts_in(given, "ids"))
    if (!is_message_id(id))
      return print_error(context, invocation,
                         make_error(Errc::invalid_argument,
                                    fmt::format("'{:.60}' is not a message id", printable(id))));
  if (const int code = connect(context, invocation); code != kExitOk) return code;
  Progress progress(context.world, invocation);
  ClusterLink link(context, invocation, progress);
  MessageMover mover(link, progress, invocation);
  int code = by_text       ? mover.move_matches(context.world.err)
             : ids.empty() ? mover.move({{"all", true}})
                           : kExitOk;
  for (std::int64_t at = 0; code == kExitOk && at < std::ssize(ids); at += kMessagesPerCall) {
    const std::int64_t end = std::min(at + kMessagesPerCall, std::ssize(ids));
    code = mover.move({{"ids", json::array(ids.begin() + at, ids.begin() + end)}});
  }
  if (code != kExitOk) {
    if (!invocation.machine()) context.world.err << mover.figures() << " in the earlier portions\n";
    return code;
  }
  if (!print_formatted(context, invocation, mover.result()))
    context.world.out << mover.figures() << "\n";
  return !ids.empty() && mover.has_missed() ? kExitUnavailable : kExitOk;
}

}  // namespace warren::ctl
