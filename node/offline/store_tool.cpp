#include "node/offline/store_tool.h"

#include <fmt/format.h>

#include <boost/json.hpp>
#include <cstdio>
#include <filesystem>
#include <optional>

#include "base/json_text.h"
#include "base/text.h"
#include "cluster/membership/node_view.h"
#include "cluster/membership/recovery.h"
#include "node/backup/files.h"
#include "node/config/config.h"
#include "node/config/settings.h"
#include "node/control/host/log_follower.h"
#include "node/control/messages/message_row.h"
#include "node/control/repair/lost_queues.h"
#include "node/offline/closed_store.h"
#include "node/offline/store_backup.h"
#include "node/offline/stored_data.h"
#include "node/runtime/data_owner.h"

namespace warren::server {

namespace {

constexpr int kStoreUsage = 64, kStoreUnreadable = 65;

int store_failure(const std::string& text) {
  std::fprintf(stderr, "Error: %s\n", one_line(text).c_str());
  return kStoreUnreadable;
}

void print_json_line(const boost::json::object& row) {
  const std::string line = json_text(row) + "\n";
  std::fwrite(line.data(), 1, line.size(), stdout);
}

int print_stored_messages(const ClosedStore& closed, const std::vector<std::string>& only) {
  const storage::Store& store = closed.store();
  int code = closed.warnings().empty() ? 0 : kStoreUnreadable;
  bool found = only.empty();
  for (const auto& [name, vhost] : closed.catalogue().vhosts())
    vhost.each_queue([&](const metadata::QueueDef& queue) {
      if (!only.empty() && (queue.vhost != only[0] || queue.name != only[1])) return;
      found = true;
      auto read = each_stored_message(store, queue, [&](const broker::MessageView& message) {
        boost::json::object row = queue_name_row(queue);
        for (auto& field : message_row(message, {0, message.body_size()}))
          row[field.key()] = std::move(field.value());
        print_json_line(row);
      });
      if (read) read = closed.check_writes(queue);
      if (!read)
        code = store_failure(fmt::format("queue '{}' in vhost '{}' was exported only in part: {}",
                                         queue.name, queue.vhost, read.error().text));
    });
  if (found) return code;
  return store_failure(fmt::format("the store has no queue '{}' in vhost '{}'", only[1], only[0]));
}

int print_store_backup(const ClosedStore& closed, const std::vector<std::string>& words) {
  std::optional<std::string> vhost, pattern;
  for (const std::string& word : words) {
    if (!word.starts_with("vhost=") && !word.starts_with("queue="))
      return store_failure("'" + word + "' is neither vhost=VHOST nor queue=PATTERN");
    (word.starts_with("vhost=") ? vhost : pattern) = word.substr(word.find('=') + 1);
  }
  const auto selection = backup::Selection::make(std::move(vhost), std::move(pattern));
  if (!selection) return store_failure(selection.error().text);
  const auto out = backup::OutputFile::open("-");
  if (!out) return store_failure(out.error().text);
  const auto written = write_store_backup(
      closed, *selection, [&out](std::string_view bytes) { return (*out)->write(bytes); });
  return written ? 0 : store_failure(written.error().text);
}

/// Prints nothing if the node has no log file.
int print_log_of(const std::string& node) {
  const auto config = config::load_this_config({}, node);
  if (!config) return store_failure(config.error().text);
  for (const std::string& line : last_log_lines(config::make_settings(*config).logs.path, SIZE_MAX))
    fmt::print("{}\n", line);
  return 0;
}

}  // namespace

int store_tool_main(const std::vector<std::string>& args) {
  if (args.size() == 2 && args[0] == "log") return print_log_of(args[1]);
  const bool messages = (args.size() == 2 || args.size() == 4) && args[0] == "messages";
  const bool saves = args.size() >= 2 && args[0] == "backup";
  if (!messages && !saves && (args.size() < 3 || args[0] != "losses")) {
    std::fputs("usage: warren store messages DIR [VHOST QUEUE]\n", stderr);
    return kStoreUsage;
  }
  const std::string& path = args[1];
  if (std::error_code failed; !std::filesystem::exists(path + "/CURRENT", failed) &&
                              !std::filesystem::exists(path + "/WARREN_STORE", failed))
    return store_failure(path + (failed ? ": " + failed.message() : " is not a store"));
  // Opening a store writes files into it, and its node must be able to read them.
  if (auto as_owner = act_as_owner_of(path); !as_owner) return store_failure(as_owner.error().text);
  make_files_private();
  const auto opened = ClosedStore::open(path, messages || saves);
  if (!opened) return store_failure(opened.error().text);
  const ClosedStore& closed = **opened;
  for (const std::string& warning : closed.warnings())
    std::fprintf(stderr, "Warning: %s\n", one_line(warning).c_str());
  const std::vector<std::string> rest(args.begin() + 2, args.end());
  int code = 0;
  if (messages) {
    code = print_stored_messages(closed, rest);
  } else if (saves) {
    code = print_store_backup(closed, rest);
  } else {
    print_json_line(membership::to_json(closed.metadata_copy()));
    for (const auto* queue : membership::queues_lost(closed.catalogue(), member_numbers(rest)))
      print_json_line(queue_name_row(*queue));
  }
  if (std::fflush(stdout) != 0 || std::ferror(stdout) != 0)
    return store_failure("the output could not be written");
  return code;
}

}  // namespace warren::server
