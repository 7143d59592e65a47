#include "node/control/alteration/refused_declarations.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/plumbing/json_reader.h"
#include "base/text.h"
#include "node/broker/alteration/redeclarations.h"

namespace warren::server {

namespace json = boost::json;

namespace {

json::object local_refused_declaration(const AdminCall& call) {
  const auto* queue = call.broker().catalogue().find_queue(call.vhost(), call.text("subject"));
  const auto* refused =
      queue == nullptr ? nullptr : call.broker().totals.redeclarations.find_refused(*queue);
  if (refused == nullptr) return {};
  return {{"node", call.node.settings().node_name},
          {"age_ms", std::max<Millis>(call.node.loop().wall_ms() - refused->at_ms, 0)},
          {"error", refused->text},
          {"command", refused->command},
          {"advice", refused->advice}};
}

/// The queue's leader writes the summary, and does not know the refusals of other nodes.
std::string with_refusal_in_summary(std::string text) {
  constexpr std::string_view kSound = "; no problem found";
  const std::string_view summary = std::string_view(text).substr(0, text.find('\n'));
  if (summary.ends_with(kSound))
    text.replace(summary.size() - kSound.size(), kSound.size(), "; a declaration was refused");
  return text;
}

class RefusedDeclarationSink final : public transport::CallSink {
 public:
  explicit RefusedDeclarationSink(const AdminCall& call)
      : sink_(call.sink), refusal_(local_refused_declaration(call)) {}

  void take_answers(const std::vector<transport::NodeAnswer>& answers) {
    for (const auto& one : answers) {
      const auto* other = one.answer ? one.answer->result.if_object() : nullptr;
      if (other == nullptr || other->empty()) continue;
      if (refusal_.empty() || age_ms(*other) < age_ms(refusal_)) refusal_ = *other;
    }
    has_answers_ = true;
    finish_if_complete();
  }

  bool row(const json::object& row) override { return sink_->row(row); }
  void done(const json::value& result) override {
    explanation_ = result;
    finish_if_complete();
  }
  void on_failure(const Error& error) override { sink_->fail(error); }
  bool closed() const override { return sink_->closed(); }
  Millis deadline_ms() const override { return sink_->deadline_ms(); }
  const transport::PeerIdentity& peer() const override { return sink_->peer(); }
  Actor caller() const override { return sink_->caller(); }

 private:
  static Millis age_ms(const json::object& refusal) { return integer_in(refusal, "age_ms"); }

  void finish_if_complete() {
    if (!has_answers_ || !explanation_) return;
    if (auto* result = explanation_->if_object(); result != nullptr && !refusal_.empty()) {
      (*result)["text"] =
          fmt::format("{}\n{} refused a declaration {} s ago: {}\n{}",
                      with_refusal_in_summary(text_in(*result, "text")), text_in(refusal_, "node"),
                      age_ms(refusal_) / 1000, printable(text_in(refusal_, "error")),
                      printable(text_in(refusal_, "advice")));
      (*result)["refused_declaration"] = refusal_;
    }
    sink_->done(*explanation_);
  }

  const std::shared_ptr<transport::CallSink> sink_;
  json::object refusal_;
  std::optional<json::value> explanation_;
  bool has_answers_{false};
};

}  // namespace

void member_refused_declaration(AdminCall& call) {
  call.sink->done(local_refused_declaration(call));
}

std::shared_ptr<transport::CallSink> with_refused_declaration(const AdminCall& call) {
  auto sink = std::make_shared<RefusedDeclarationSink>(call);
  const std::vector<std::string> others = call.node.cluster().other_names();
  if (others.empty())
    sink->take_answers({});
  else
    call.node.cluster().ask_members(
        others, "member_refused_declaration",
        {{"vhost", call.vhost()}, {"subject", call.text("subject")}},
        call.within(call.node.settings().cluster.status_timeout_ms) / 2,
        [sink](const std::vector<transport::NodeAnswer>& answers) { sink->take_answers(answers); });
  return sink;
}

}  // namespace warren::server
