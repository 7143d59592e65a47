#include "node/http/handlers/dead_letters.h"

#include "base/error_cause.h"
#include "base/json_text.h"
#include "cluster/transport/calls/call_args.h"
#include "node/control/audited_call.h"
#include "node/control/messages/send_back.h"
#include "node/http/server/call.h"

namespace warren::http {

namespace json = boost::json;

namespace {

/// Answers with the final report. With `progress`, each report is a line of the answer, and the
/// sink closes when the client has gone.
class SendBackAnswer final : public transport::CallSink {
 public:
  SendBackAnswer(CallRef call, bool progress) : call_(std::move(call)), progress_(progress) {}

  bool row(const json::object& report) override {
    if (progress_) write_line(report, false);
    return true;
  }
  void done(const json::value& result) override {
    json::object report = result.as_object();
    const bool finished = transport::flag_arg(report, "finished");
    if (!finished) report["error"] = "interrupted";
    if (progress_) return write_line(report, true);
    Response response;
    response.status = finished ? 200 : 503;
    response.body = json_text(report);
    call_->respond(std::move(response));
  }
  void fail(Errc code, std::string text) override {
    call_->fail(received_error(code, std::move(text)));
  }
  bool closed() const override { return call_->answered() && lines_.expired(); }
  Millis deadline_ms() const override { return 0; }
  const transport::PeerIdentity& peer() const override { return peer_; }
  Actor caller() const override { return actor_of(*call_); }

 private:
  /// Owner: the connection. A slow client gets only the latest report.
  struct Lines {
    std::string latest;
    bool last{false};
    std::function<void()> wake;

    Next write(std::string& out, const std::function<void()>& when_more) {
      if (latest.empty()) {
        wake = when_more;
        return Next::later;
      }
      out += std::exchange(latest, {});
      return last ? Next::end : Next::now;
    }
  };

  void write_line(const json::object& report, bool last) {
    const auto lines = call_->answered() ? lines_.lock() : std::make_shared<Lines>();
    if (!lines) return;
    lines->latest = json_text(report) + "\n";
    lines->last = last;
    if (lines->wake) std::exchange(lines->wake, nullptr)();
    if (call_->answered()) return;
    lines_ = lines;
    Response response;
    response.live = true;
    response.content_type = "application/x-ndjson";
    response.headers.emplace_back("x-accel-buffering", "no");
    response.more = [lines](std::string& out, const auto& wake) { return lines->write(out, wake); };
    call_->respond(std::move(response));
  }

  const CallRef call_;
  const bool progress_;
  std::weak_ptr<Lines> lines_;
  transport::PeerIdentity peer_;
};

}  // namespace

void send_back_messages(const CallRef& call) {
  json::object args;
  if (!open_queue(call) ||
      !permitted(call, access::Permission::read, access::ResourceKind::queue, call->at("name")) ||
      !call->read_body(args))
    return;
  // A misspelt dry_run must not move messages.
  for (const auto& field : args) {
    const bool is_flag =
        field.key() == "all" || field.key() == "dry_run" || field.key() == "progress";
    if (is_flag ? !field.value().is_bool() : field.key() != "ids")
      return call->fail(400, "bad_request",
                        "the body takes only ids, and the booleans all, dry_run and progress");
  }
  if (!call->request.parameter("dry_run").empty())
    return call->fail(400, "bad_request", "dry_run belongs in the body");
  args["vhost"] = call->at("vhost");
  args["name"] = call->at("name");
  auto sink = server::audited(
      call->node.log(), server::kSendBackMethod, args,
      std::make_shared<SendBackAnswer>(call, transport::flag_arg(args, "progress")));
  server::send_back_dead_letters({call->node, &call->app(), std::move(args), std::move(sink)},
                                 call->user);
}

}  // namespace warren::http
