#include "node/control/definitions/admin_definitions.h"

#include <fmt/format.h>
#include <sys/random.h>

#include <algorithm>
#include <deque>
#include <memory>
#include <optional>
#include <utility>

#include "base/json_limits.h"
#include "base/json_text.h"
#include "base/plumbing/json_reader.h"
#include "cluster/metadata/row_walk.h"
#include "cluster/transport/calls/packed_text.h"
#include "node/broker/alteration/alter_queue.h"
#include "node/broker/definitions/admission.h"
#include "node/broker/definitions/queue_limits.h"
#include "node/broker/definitions/without_effect.h"
#include "node/broker/object_limits.h"
#include "node/broker/reconciliation/plan_report.h"
#include "node/broker/reconciliation/plan_run.h"
#include "node/broker/risks/policy_survey.h"
#include "node/control/admin_values.h"

namespace warren::server {

namespace json = boost::json;

namespace {

using DefinitionsDocuments = std::vector<broker::DefinitionsDocument>;

constexpr std::size_t kUnpackedDefinitionsMax = 512 << 20;

broker::PlanRequest plan_request_of(const AdminCall& call, bool is_import) {
  const broker::BrokerOptions& node = call.broker().options();
  broker::PlanRequest request;
  request.is_import = is_import;
  request.now_ms = call.broker().wall_ms();
  request.default_consumer_timeout = node.consumer_timeout_ms;
  broker::ImportOptions& options = request.options;
  options.user = call.text("as_user");
  options.password_hashing = call.node.settings().access.password_hashing;
  options.default_queue_type = node.default_queue_type;
  options.random = [](std::span<std::uint8_t> into) {
    for (std::size_t got = 0; got < into.size();)
      if (const ssize_t n = getrandom(into.data() + got, into.size() - got, 0); n > 0)
        got += static_cast<std::size_t>(n);
  };
  if (is_import) {
    options.vhost = call.text("into_vhost");
    options.ignores_argument_limit = call.flag("restore");
    if (call.flag("skip_refused")) options.refused = std::make_shared<std::vector<std::string>>();
    if (call.flag("skip_if_unchanged")) options.source = "import_definitions";
    return request;
  }
  request.prunes = call.flag("prune");
  request.all_vhosts = call.flag("all_vhosts");
  for (std::string& vhost : texts_in(call.args, "vhosts")) request.vhosts.insert(std::move(vhost));
  for (const auto& wanted : node.access.restrictions.default_users)
    request.default_users.insert(wanted.user.name);
  for (const auto& [pattern, policy] : node.access.restrictions.default_policies)
    request.default_operator_policies.insert(policy.name);
  for (const auto& [key, entry] : call.node.config().get_all("shovel.static.$name"))
    request.static_shovels[key] = entry.text;
  return request;
}

/// Refuses documents whose values, and the objects that are made of them, would not fit into the
/// memory budget.
Result<void> check_room_for_documents(const DefinitionsDocuments& documents, std::uint64_t budget) {
  constexpr std::uint64_t kBytesPerValue = 300;
  const std::uint64_t most = budget / kBytesPerValue;
  std::string all;
  if (documents.size() > 1)
    for (const broker::DefinitionsDocument& document : documents) all.append(document.text) += '\n';
  if (!has_more_json_values(documents.size() == 1 ? documents.front().text : all, most)) return {};
  return make_error(Errc::invalid_argument,
                    fmt::format("the node has no memory for definitions with more than {} JSON "
                                "values; import them in parts, or raise its memory limit",
                                most));
}

/// One call. Reading large documents and trying them takes seconds, so the plan is made beside the
/// loop, on a copy of the catalogue. Only one thread at a time works on this object.
class DefinitionsCall : public std::enable_shared_from_this<DefinitionsCall> {
 public:
  DefinitionsCall(const AdminCall& call, bool is_import, ReadDocuments read)
      : call_{call.node, call.app, {}, call.sink},
        request_(plan_request_of(call, is_import)),
        is_dry_run_(call.flag("dry_run")),
        forces_(call.flag("force")),
        defers_removals_(call.flag("defer_removals")),
        reports_(call.flag("report")),
        with_limits_(call.flag("with_limits")),
        listed_(static_cast<std::size_t>(
            std::clamp<std::int64_t>(call.number("limit", kListedSteps), 0, kListedStepsMax))),
        budget_(call.broker().memory().budget()),
        read_(std::move(read)) {}

  void start() {
    const metadata::Catalogue& live = call_.broker().catalogue();
    call_.node.loop().background_tasks().add(
        "definitions",
        [self = shared_from_this(), walk = std::make_shared<metadata::RowWalk>(live)] {
          if (!self->call_.goes_on()) return false;
          if (walk->next(self->rows_.emplace_back())) return true;
          self->request_.prunes ? self->find_local_queues() : self->plan();
          return false;
        });
  }

 private:
  static constexpr std::int64_t kListedSteps = 1'000, kListedStepsMax = 20'000;

  /// A node-local queue has no row, so the copy of the catalogue lacks it.
  void find_local_queues() {
    const metadata::Catalogue& live = call_.broker().catalogue();
    call_.node.loop().background_tasks().add(
        "definitions", [self = shared_from_this(), &live, queues = metadata::VhostWalk<>(live),
                        bindings = metadata::VhostWalk<metadata::BindingKey>(live)]() mutable {
          if (!self->call_.goes_on()) return false;
          broker::ClientUse& use = *self->use_;
          const auto note_queue = [&](const auto&, const metadata::QueueDef& queue) {
            if (queue.own) use.vhosts.insert(queue.vhost);
          };
          const auto note_binding = [&](const auto&, const metadata::BindingDef& binding) {
            if (is_own(live, binding)) use.exchanges.emplace(binding.vhost, binding.source);
          };
          constexpr std::size_t kObjectsPerStep = 32;
          if (queues.some(live, &metadata::Vhost::queues, kObjectsPerStep, note_queue) ||
              bindings.some(live, &metadata::Vhost::bindings, kObjectsPerStep, note_binding))
            return true;
          self->plan();
          return false;
        });
  }

  void plan() {
    call_.node.loop().background().run([self = shared_from_this()]() mutable {
      const Result<void> planned = self->make_plan();
      return std::function<void()>([self = std::move(self), planned] { self->go_on(planned); });
    });
  }

  // ---- beside the loop

  Result<void> read_inputs() {
    auto documents = read_();
    if (!documents) return documents.error();
    documents_ = std::move(*documents);
    if (auto room = check_room_for_documents(documents_, budget_); !room) return room;
    for (const auto& rows : std::exchange(rows_, {}))
      for (const metadata::RowChange& row : rows)
        if (auto read = copy_.restore_row(row.key, *row.value); !read) return read.error();
    (void)copy_.restored();
    return {};
  }

  bool must_ask() const { return !has_asked_ && !plan_->unknown_queues.empty(); }

  Result<void> make_plan() {
    if (auto read = has_asked_ ? Result<void>() : read_inputs(); !read) return read;
    auto plan = broker::plan_definitions(documents_, copy_, request_, *use_);
    if (!plan) return plan.error();
    *plan_ = std::move(*plan);
    if (must_ask()) return {};
    request_.is_import ? describe_import() : describe_reconciliation();
    copy_ = {};
    documents_.clear();
    return {};
  }

  void add_warnings_of_commands() {
    const std::vector<std::string> idle = broker::without_effect(plan_->commands);
    plan_->warnings.insert(plan_->warnings.begin(), idle.begin(), idle.end());
  }

  void describe_reconciliation() {
    add_warnings_of_commands();
    answer_ = broker::plan_report(*plan_, listed_);
    broker::add_plan_verdict(*plan_, answer_);
    admission_ = broker::check_plan(*plan_, forces_);
    // The removals are the last steps, so no other one depends on them.
    if (defers_removals_)
      answer_["deferred"] = std::erase_if(plan_->steps, [](const broker::PlanStep& step) {
        return step.action == broker::PlanStep::Action::remove;
      });
  }

  void describe_import() {
    const std::vector<metadata::Command>& commands = plan_->commands;
    if (!is_dry_run_) add_warnings_of_commands();
    answer_ = broker::plan_report(*plan_, listed_);
    plan_->steps.clear();
    if (is_dry_run_ || reports_)
      answer_["policy_effects"] =
          broker::survey_policies(copy_, commands, request_.default_consumer_timeout);
    if (!is_dry_run_) {
      for (const char* key : {"ok", "total", "changes", "defines_nothing"}) answer_.erase(key);
      return;
    }
    if (with_limits_) answer_["limits"] = broker::preview_limits(commands, copy_);
    if (!request_.options.refused) return;
    answer_["refused"] = strings_json(*request_.options.refused);
    answer_["without_effect"] = strings_json(broker::without_effect(commands));
  }

  // ---- on the loop

  void go_on(const Result<void>& planned) {
    if (!call_.goes_on()) return;
    if (!planned) return refuse(planned.error());
    if (must_ask()) {
      has_asked_ = true;
      return broker::ask_occupancies(call_.broker(), plan_->unknown_queues, use_,
                                     hooks([this] { plan(); }));
    }
    if (request_.is_import) return is_dry_run_ ? call_.sink->done(answer_) : import();
    if (broker::is_cut_off_from_alterations(call_.broker()))
      return call_.sink->fail(Errc::unavailable,
                              "no_majority: this node cannot ask the cluster for its definitions");
    if (!is_dry_run_ && !admission_) return call_.sink->fail(admission_.error());
    if (is_dry_run_ && !admission_) return call_.sink->done(answer_);
    // A standby can be compared with a file, although it takes no change.
    if (!is_dry_run_ || broker::check_primary(call_.broker().catalogue()))
      if (auto room = check_room(); !room) return refuse(room.error());
    is_dry_run_ ? call_.sink->done(answer_) : reconcile();
  }

  /// The commands that no step refers to are deferred, or outside the scope.
  Result<void> check_room() const {
    if (plan_->steps.size() == plan_->commands.size())
      return broker::check_limits(call_.broker(), plan_->commands);
    std::vector<metadata::Command> commands;
    for (const broker::PlanStep& step : plan_->steps)
      commands.push_back(plan_->commands[step.command]);
    return broker::check_limits(call_.broker(), commands);
  }

  void refuse(const Error& error) const {
    if (!is_dry_run_) return call_.sink->fail(error);
    call_.sink->done(json::object{{"ok", false}, {"fault", error.text}});
  }

  broker::PlanRunHooks hooks(std::function<void()> then) {
    return {[self = shared_from_this()] {
              return self->call_.app_runs() && !self->call_.sink->closed();
            },
            [self = shared_from_this(), then = std::move(then)](const Result<void>& result) {
              result ? then() : self->call_.sink->fail(result.error());
            }};
  }

  void conclude() const {
    for (const std::string& line : plan_->warnings)
      call_.node.log().warning(LogArea::general, "{}", line);
    call_.sink->done(answer_);
  }

  void import() {
    call_.broker().apply_all(
        std::move(plan_->commands),
        [self = shared_from_this()](const Result<void>& result) {
          result ? self->conclude() : self->call_.sink->fail(result.error());
        },
        call_.sink->caller());  // each object gets a line of the audit log
    call_.node.loop().want_turn();
  }

  void reconcile() {
    constexpr std::size_t kStepsPerRow = 200;
    broker::PlanRunHooks run = hooks([this] { conclude(); });
    run.progress = [this, told = std::size_t{0}](std::size_t done) mutable {
      if (!reports_ || done < told + kStepsPerRow) return;
      told = done;
      call_.sink->row({{"done", done}, {"total", plan_->steps.size()}});
    };
    broker::carry_out_plan(call_.broker(), plan_, forces_, call_.sink->caller(), std::move(run));
  }

  const AdminCall call_;
  const broker::PlanRequest request_;
  const bool is_dry_run_, forces_, defers_removals_, reports_, with_limits_;
  const std::size_t listed_;
  const std::uint64_t budget_;
  const ReadDocuments read_;
  /// In pieces: one growing list would be copied as a whole now and then, by the event loop.
  std::deque<std::vector<metadata::RowChange>> rows_;
  metadata::Catalogue copy_;
  DefinitionsDocuments documents_;
  const std::shared_ptr<broker::ClientUse> use_{std::make_shared<broker::ClientUse>()};
  bool has_asked_{false};
  const std::shared_ptr<broker::DefinitionsPlan> plan_{std::make_shared<broker::DefinitionsPlan>()};
  json::object answer_;
  Result<void> admission_;
};

/// Takes a large argument out of the call.
std::shared_ptr<json::value> take_argument(AdminCall& call, std::string_view key) {
  json::value* given = call.args.if_contains(key);
  return std::make_shared<json::value>(given == nullptr ? json::value() : std::move(*given));
}

Result<broker::DefinitionsDocument> unpack_document(std::string name, std::string_view packed,
                                                    std::size_t most) {
  auto text = transport::unpack_text(packed, most);
  if (!text) return make_error(text.error().code, "definitions: " + text.error().text);
  return broker::DefinitionsDocument{std::move(name), std::move(*text)};
}

/// A text is the document as somebody wrote it; anything else is the document itself.
void import_method(AdminCall& call) {
  const bool is_packed = value_in(call.args, "packed_definitions").is_string();
  const auto given = take_argument(call, is_packed ? "packed_definitions" : "definitions");
  import_definitions(call, [given, is_packed]() -> Result<DefinitionsDocuments> {
    const json::value value = std::move(*given);
    DefinitionsDocuments documents(1);
    if (!is_packed) {
      documents[0].text =
          value.is_string() ? std::string(value.get_string()) : json::serialize(value);
      return documents;
    }
    auto document = unpack_document({}, value.get_string(), kUnpackedDefinitionsMax);
    if (!document) return document.error();
    documents[0] = std::move(*document);
    return documents;
  });
}

void apply_method(AdminCall& call) {
  const std::size_t most = std::min(kUnpackedDefinitionsMax,
                                    broker::documents_bytes_max(call.broker().memory().budget()));
  apply_definitions(
      call, [given = take_argument(call, "documents"), most]() -> Result<DefinitionsDocuments> {
        if (!given->is_array())
          return make_error(Errc::invalid_argument, "documents must be a list");
        DefinitionsDocuments documents;
        std::size_t room = most;
        for (const json::value& one : given->get_array()) {
          auto document = unpack_document(text_in(one, "name"), text_view_in(one, "packed"), room);
          if (!document && document.error().code == Errc::exhausted)
            return make_error(
                Errc::invalid_argument,
                fmt::format("the node has no memory for definitions of more than {} bytes", most));
          if (!document) return document.error();
          room -= document->text.size();
          documents.push_back(std::move(*document));
        }
        return documents;
      });
}

}  // namespace

void import_definitions(const AdminCall& call, ReadDocuments read) {
  std::make_shared<DefinitionsCall>(call, true, std::move(read))->start();
}

void apply_definitions(const AdminCall& call, ReadDocuments read) {
  std::make_shared<DefinitionsCall>(call, false, std::move(read))->start();
}

void add_definitions_methods(AdminTable& table) {
  table["import_definitions"] = {Needs::app, import_method, Effect::changes_unless_dry_run};
  table["apply_definitions"] = {Needs::app, apply_method, Effect::changes_unless_dry_run};
}

}  // namespace warren::server
