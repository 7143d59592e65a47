#pragma once
// One request on its way to an answer: who asks, for what, and the ways to answer. Handlers get it,
// ask the node through the control methods (node/control/control-methods.md) or the broker, and answer once.

#include "node/http/lists/listing.h"
#include "node/http/protocol/message.h"
#include "node/http/server/routes.h"
#include "node/runtime/node.h"

#include <boost/json.hpp>

#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace warren::http {

/// Owner: the loop's thread; kept alive by whoever will answer. The first answer counts.
class Call : public std::enable_shared_from_this<Call> {
 public:
  Call(server::Node& node, Request request, std::function<void(Response)> answer)
      : node(node), request(std::move(request)), answer_(std::move(answer)) {
    if (node.app() != nullptr) life_ = node.app()->life();
  }

  server::Node& node;
  const Request request;
  PathParameters parameters;
  std::optional<boost::json::object> checked_body;  ///< parsed for request_check.h; read_body() takes it
  access::Identity user;
  std::vector<std::string> tags;  ///< of the user

  server::App& app() { return *node.app(); }
  broker::Broker& broker() { return node.app()->broker(); }
  /// A path parameter; "" when the pattern has none of that name.
  std::string at(std::string_view name) const;
  bool has_tag(Tag tag) const { return tags_allow(tags, tag); }
  /// Whose queues, exchanges and policies are shown: administrators see all, others where they may enter.
  bool sees(std::string_view vhost);
  /// The vhosts of the path, or all that the user sees.
  std::vector<std::string> vhosts();

  // ---- answers
  void ok(boost::json::object value);
  /// An array, after columns, sort, filter and pages as the query asks (listing.h).
  void list(boost::json::array rows);
  /// The same of any number of rows: `step` adds one or a few and says whether there are more. It is called in
  /// slices, and no more once the app has stopped.
  void list(std::function<bool(Listing&)> step, Listing::Order order = Listing::Order::as_given);
  void created_or_updated(bool existed);
  void no_content();
  void fail(int status, std::string_view error, std::string_view reason);
  void fail(const Error& error);
  void not_found();
  void respond(Response response);
  void respond(std::shared_ptr<Listing> listing);

  // ---- asking the node
  /// The rows of a control method that answers at once.
  boost::json::array rows(std::string_view method, const boost::json::object& args);
  /// The result of a control method that answers at once.
  boost::json::value result(std::string_view method, const boost::json::object& args = {});
  /// A listing and its arguments.
  struct Question {
    std::string method;
    boost::json::object args;
  };
  using Then = std::function<void(boost::json::array rows)>;
  /// Each row of such a listing as it comes, then `end`. For listings that may be long.
  void each(const Question& question, std::function<void(const boost::json::object&)> row, std::function<void()> end);
  /// Answers with the rows that `shape` makes of such a listing; nothing: the row is not shown.
  using Shape = std::function<std::optional<boost::json::object>(const boost::json::object&)>;
  void list(const Question& question, Shape shape, Listing::Order order = Listing::Order::by_name);
  /// The rows of a listing of the whole cluster, now or within `warren.status_timeout`: silent members are
  /// stood in for as the listing says (node/control/control-methods.md). Errors are answered here, else `then` answers.
  void gather(const Question& question, Then then);
  /// Two listings at once, so that a silent member is waited for once.
  void gather(const Question& one, const Question& other,
              std::function<void(boost::json::array, boost::json::array)> then);
  /// The result of a control method of one member, or why there is none, within the same time.
  void ask(const std::string& member, const std::string& method,
           std::function<void(Result<boost::json::value>)> then);
  /// The same for its rows, with arguments.
  void ask_rows(const std::string& member, const std::string& method, const boost::json::object& args,
                std::function<void(Result<boost::json::array>)> then);
  /// The same arguments, asking also for rates, and for samples as the query wants them; unless rates are off.
  boost::json::object with_rates(boost::json::object args) const;
  /// For listings: the vhost of the path, or all.
  boost::json::object scope() const;
  /// Answers 503 with this text unless something else was answered in time. For what another node has to do:
  /// it may hang.
  void give_up_in_time(std::string text);
  /// Set when a part of the answer came: the time of give_up_in_time() begins anew. Resetting it ends that limit.
  std::optional<Millis> heard_ms;
  bool answered() const { return answer_ == nullptr; }
  /// What came of a control method, errors too.
  struct Outcome {
    std::optional<Error> error;
    boost::json::array rows;
    boost::json::value result;
  };
  void attempt(std::string_view method, const boost::json::object& args,
               std::function<void(Outcome)> then);
  /// For work that answers like a control method: errors are answered here, else `then` answers.
  std::shared_ptr<transport::CallSink> sink(std::function<void()> then);
  /// For the same, when what it ends with is the answer.
  std::shared_ptr<transport::CallSink> passing_on();
  /// Answers with what a control method gives, or its error.
  void pass_on(std::string_view method, const boost::json::object& args);
  /// Runs a control method; errors are answered here, else `then` answers.
  void run(std::string_view method, const boost::json::object& args, std::function<void()> then);
  /// Applies a command to the catalogue; the same.
  void apply(const metadata::Command& command, std::function<void()> then);

  /// False once the app that this call began with is stopped.
  bool serving() const { return node.app() != nullptr && !life_.expired(); }
  /// Does work in slices, as long as the app runs and `step` says that there is more.
  void work(std::string cause, std::function<bool()> step);

  /// The body as a JSON object; an empty body is an empty object. False after a 400.
  bool read_body(boost::json::object& out);

 private:
  void watch(std::string text);
  std::shared_ptr<Listing> listing(Listing::Order order);

  std::weak_ptr<const void> life_;
  std::function<void(Response)> answer_;
};

/// The user of a request, as the audit log and events name them.
Actor actor_of(const Call& call);

/// Answers one request, from the page to a 404; `answer` is called once, now or later.
void handle(server::Node& node, Request request, std::function<void(Response)> answer);
/// Answers a request of a user who has logged in, as far as they may at this moment.
void handle_for(server::Node& node, Request request, const access::Identity& user, std::function<void(Response)> answer);
/// Checks the credentials of a request that was let in once more, now or later; counts as no login. Requires: serving().
void log_in_again(const Call& call, std::function<void(Result<access::Identity>)> done);
/// Reports, now or later, whether the credentials are right. It is called before a large body is read.
void check_credentials(server::Node& node, const Request& request,
                       const std::function<void(const Result<void>&)>& done);

/// {"error": ..., "reason": ...}
Response error_response(int status, std::string_view error, std::string_view reason);
/// For wrong credentials.
inline Response wrong_login() { return error_response(401, "not_authorized", "Login failed"); }
inline Response login_unavailable() {
  return error_response(503, "unavailable", "a login backend is unavailable");
}
/// The answer to a login that has failed with this error.
inline Response refused_login(const Error& error) {
  return error.code == Errc::unavailable ? login_unavailable() : wrong_login();
}

/// Whether the vhost is shown and counts in sums: monitors watch all.
inline bool watches(const CallRef& call, std::string_view vhost) {
  return call->has_tag(Tag::monitoring) || call->sees(vhost);
}

}  // namespace warren::http
