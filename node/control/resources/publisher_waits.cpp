#include "node/control/resources/publisher_waits.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "cluster/metadata/walk.h"
#include "node/control/admin_values.h"
#include "node/control/views/explanation.h"

namespace warren::server {

namespace {

namespace json = boost::json;
using WaitRows = std::vector<json::object>;

/// Gathers the rows of the method `publisher_waits` on this node.
class WaitSurvey {
 public:
  explicit WaitSurvey(const AdminCall& call)
      : connection_(call.text("connection")), vhost_(call.vhost()) {}

  /// Returns false when all clients have been seen.
  bool step(const AdminCall& call) {
    constexpr std::size_t kClientsPerStep = 64;
    return walk_.some(call.broker().sessions(), kClientsPerStep,
                      [&](std::uint64_t, const broker::Client* client) { add(call, *client); });
  }
  WaitRows take() {
    WaitRows rows;
    for (auto& [key, row] : rows_) rows.push_back(std::move(row));
    return rows;
  }

 private:
  void add(const AdminCall& call, const broker::Client& client) {
    constexpr std::size_t kRowsMax = 20;
    const bool is_named = !connection_.empty();
    if (is_named ? client.name() != connection_ && client.user_provided_name() != connection_
                 : client.vhost_name() != vhost_)
      return;
    const std::string text = wait_text(client, reported_wait_of(client));
    if (text.empty() && !is_named) return;
    const std::string& key = is_named ? client.name() : text;
    if (const auto known = rows_.find(key); known != rows_.end()) {
      known->second["count"] = number_in(known->second, "count") + 1;
    } else if (rows_.size() < kRowsMax) {
      rows_[key] = {{"node", call.node.settings().node_name},
                    {"name", client.name()},
                    {"user", client.user()},
                    {"vhost", client.vhost_name()},
                    {"state", client.state_name()},
                    {"memory", memory_bytes_of(client)},
                    {"count", 1}};
      add_wait_columns(client, rows_[key]);
    }
  }

  const std::string connection_, vhost_;
  metadata::Walk<std::uint64_t> walk_;
  std::map<std::string, json::object> rows_;
};

void survey_waits(const AdminCall& call, std::function<void(const AdminCall&, WaitRows)> then) {
  const auto survey = std::make_shared<WaitSurvey>(call);
  call.node.loop().background_tasks().add("publisher_waits",
                                          [call, survey, then = std::move(then)] {
                                            if (call.sink->closed() || !call.goes_on())
                                              return false;
                                            if (survey->step(call)) return true;
                                            then(call, survey->take());
                                            return false;
                                          });
}

/// `silent` names the nodes whose rows are missing.
using AllWaits = std::function<void(const AdminCall&, WaitRows, std::vector<std::string> silent)>;

void survey_all_waits(const AdminCall& call, AllWaits then) {
  survey_waits(call, [then = std::move(then)](const AdminCall& call, WaitRows rows) {
    const std::vector<std::string> others = call.node.cluster().other_names();
    if (others.empty()) return then(call, std::move(rows), {});
    // Another node may have passed the question on, and waits only for the whole time limit.
    const Millis limit = call.within(call.node.settings().cluster.status_timeout_ms / 2);
    call.node.cluster().ask_members(
        others, "publisher_waits",
        {{"vhost", call.vhost()}, {"connection", call.text("connection")}}, limit,
        [call, then, rows = std::move(rows)](std::vector<transport::NodeAnswer> answers) mutable {
          std::vector<std::string> silent;
          for (transport::NodeAnswer& one : answers) {
            if (one.answer)
              std::ranges::move(one.answer->rows, std::back_inserter(rows));
            else
              silent.push_back(one.node_name);
          }
          if (call.goes_on()) then(call, std::move(rows), std::move(silent));
        });
  });
}

void publisher_waits(AdminCall& call) {
  survey_waits(call, [](const AdminCall& call, const WaitRows& rows) {
    for (const json::object& row : rows) call.sink->row(row);
    call.sink->done(json::object{});
  });
}

void answer_for_connections(const AdminCall& call, const WaitRows& rows,
                            const std::vector<std::string>& silent) {
  if (rows.empty())
    return call.sink->fail(
        silent.empty() ? Errc::not_found : Errc::unavailable,
        fmt::format("no connection '{}'{}", call.text("subject"),
                    silent.empty() ? "" : "; " + silent.front() + " cannot be asked"));
  Explanation explanation;
  for (const json::object& row : rows) {
    const bool waits = !text_in(row, "wait_reason").empty();
    explanation.add_line(fmt::format(
        "connection '{}' of user '{}' in vhost '{}' on {}: {}, holds {} KiB{}",
        text_in(row, "name"), text_in(row, "user"), text_in(row, "vhost"), text_in(row, "node"),
        text_in(row, "state"), number_in(row, "memory") / 1024, waits ? "" : "; no problem found"));
    if (waits) explanation.add_reason("its publishes wait: " + text_in(row, "wait_text"));
  }
  call.sink->done(explanation.to_json());
}

}  // namespace

void add_wait_columns(const broker::Client& client, json::object& row) {
  const broker::PublisherWait wait = reported_wait_of(client);
  row["wait_reason"] = wait.reason == broker::WaitReason::none ? "" : name_of(wait.reason);
  row["wait_text"] = wait_text(client, wait);
}

void gather_waits(const AdminCall& call,
                  std::function<void(const AdminCall&, std::vector<WaitFacts>)> then) {
  survey_all_waits(call, [then = std::move(then)](const AdminCall& call, const WaitRows& rows,
                                                  const std::vector<std::string>&) {
    std::vector<WaitFacts> waits;
    for (const json::object& row : rows) {
      // A queue reports its own hold, and the alarms, with more details.
      const std::string reason = text_in(row, "wait_reason");
      if (reason == broker::name_of(broker::WaitReason::alarm) ||
          reason == broker::name_of(broker::WaitReason::held_queue))
        continue;
      waits.push_back({text_in(row, "node"), text_in(row, "wait_text"), number_in(row, "count"),
                       fmt::format("user '{}' on {}", text_in(row, "user"), text_in(row, "name"))});
    }
    then(call, std::move(waits));
  });
}

void explain_connection(AdminCall& call) {
  if (call.text("subject").empty())
    return call.sink->fail(Errc::invalid_argument, "the name of the connection is empty");
  call.args["connection"] = call.text("subject");
  survey_all_waits(call, answer_for_connections);
}

void add_wait_methods(AdminTable& table) {
  table["publisher_waits"] = reading(Needs::app, publisher_waits);
}

}  // namespace warren::server
