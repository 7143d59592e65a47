#include "node/migration/steps/opening.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <utility>

#include "base/error_cause.h"
#include "node/access/passwords.h"
#include "node/migration/mqtt/old_mqtt.h"
#include "node/migration/queues/stored_totals.h"
#include "node/migration/relay/relay.h"
#include "node/migration/steps/rehearsal.h"
#include "node/migration/steps/return_plan.h"
#include "node/migration/steps/source.h"
#include "node/migration/streams/follow_call.h"

namespace warren::migration {

namespace {

/// A new cluster's user must not add a well-known login to an estate that has removed it.
bool has_stray_guest(const metadata::Catalogue& catalogue, const Estate& estate) {
  const metadata::UserDef* guest = catalogue.find_user("guest");
  return guest != nullptr &&
         access::verify_password(guest->hashing_algorithm, guest->password_hash, "guest") &&
         std::ranges::none_of(array_in(estate.definitions, "users"), [](const json::value& row) {
           return text_in(object_of(row), "name") == "guest";
         });
}

/// Unless an operator has named the cluster, each node uses its own name with the host's domain.
bool is_name_of(const std::string& cluster_name, const Estate& estate) {
  return cluster_name == estate.cluster_name ||
         std::ranges::any_of(array_in(estate.overview, "listeners"), [&](const json::value& row) {
           const std::string node = text_in(object_of(row), "node");
           return node != text_in(estate.overview, "node") &&
                  cluster_name.starts_with(node.substr(0, node.find('@') + 1));
         });
}

/// The port of a client protocol, or a wrong scheme, gives an error that only the HTTP library
/// understands.
Error with_advice_on_address(Error error) {
  if ((error.code == Errc::unavailable && error.cause != Cause::bad_certificate) ||
      error.code == Errc::not_found)
    error.text +=
        "; check that the old broker's management plugin runs at this address, which is usually "
        "http://HOST:15672 or https://HOST:15671";
  return error;
}

/// Catalogue::next_uid() differs between the nodes, so a later queue may get a lower number.
metadata::QueueUid highest_uid(const metadata::Catalogue& catalogue) {
  metadata::QueueUid highest = 0;
  for (const auto& [name, vhost] : catalogue.vhosts())
    vhost.each_queue([&](const metadata::QueueDef& queue) {
      highest = std::max(highest, queue.own ? 0 : queue.uid);
    });
  return highest;
}

}  // namespace

Opening::Opening(Env& env, Record stored, Phase goal, json::object args, Answer answer)
    : Command(std::move(answer)),
      env_(env),
      stored_(std::move(stored)),
      goal_(goal),
      args_(std::move(args)),
      record_(stored_) {
  if (!stored_.is_active() || !array_in(args_, "addresses").empty()) {
    auto source = source_of(args_);
    if (!source) {
      end(source.error());
      return;
    }
    record_.source = std::move(*source);
  }
  if (!stored_.is_active()) record_.options.clear();
  record_.gradual = flag_in(args_, "gradual") || (stored_.is_active() && stored_.gradual);
  for (const auto& option : object_in(args_, "options"))
    record_.options[option.key()] = option.value();
  // A running migration keeps its virtual hosts, and `back` takes those of the last one by default.
  const std::string vhost = text_in(args_, "vhost");
  if (!stored_.is_active() && !(goes_back() && vhost.empty())) record_.scope = {};
  if (!vhost.empty()) record_.scope.vhosts.insert(vhost);
  survey(env_, old_, record_, lifetime_.guard([this](Result<EstateRef> estate) {
    if (!estate) return end(with_advice_on_address(estate.error()));
    estate_ = std::move(*estate);
    on_surveyed();
  }));
}

// ---- checks -------------------------------------------------------------------------------------

void Opening::on_surveyed() {
  if (auto same = check_identity(); !same) return end(same.error());
  if (const std::string vhost = text_in(args_, "vhost");
      !vhost.empty() && !estate_->vhosts.contains(vhost))
    return end(
        make_error(Errc::not_found, fmt::format("the old broker has no virtual host '{}'", vhost)));
  if (!old_.offers("amqp"))
    if (auto found = add_listeners(record_.source, *estate_, text_in(args_, "ports"), findings_);
        !found)
      return end(found.error());
  probe();
}

Result<void> Opening::check_identity() const {
  if (text_in(estate_->overview, "product_name") == "Warren" &&
      env_.catalogue().find_member(text_in(estate_->overview, "node")) != nullptr)
    return make_error(Errc::invalid_argument,
                      "the address is that of this cluster, and not of the old broker");
  const bool continues = goes_back() || (goal_ != Phase::none && stored_.is_active());
  if (continues && estate_->cluster_id != stored_.cluster_id)
    return make_error(
        Errc::conflict,
        fmt::format("the migration is from '{}', and this address is that of another broker",
                    stored_.cluster_name));
  return {};
}

void Opening::probe() {
  ++probes_;
  probe_ = std::make_unique<AmqpLink>(env_, old_, Side::old,
                                      estate_->vhosts.empty() ? "/" : *estate_->vhosts.begin(),
                                      "check", AmqpLink::Events{});
}

/// A broker that refuses the virtual host has been reached too, and has named its cluster.
void Opening::tick() {
  if (!probe_) return;
  probe_->tick();
  if (!probe_->is_open() && !probe_->has_ended()) return;
  const std::unique_ptr<AmqpLink> link = std::move(probe_);
  const bool reached = link->is_open() || link->error().find("NOT_ALLOWED") != std::string::npos;
  if (!reached && probes_ < record_.source.addresses.at("amqp").size()) return probe();
  if (!reached || !is_name_of(link->client().cluster_name(), *estate_))
    return end(
        make_error(Errc::unavailable,
                   fmt::format("the old broker cannot be reached with AMQP ({}); if its ports are "
                               "mapped, name them with --ports",
                               reached ? "another broker answers at its port" : link->error())));
  compare();
}

bool Opening::knows_broker() const {
  return stored_.phase != Phase::none && stored_.cluster_id == estate_->cluster_id;
}

void Opening::compare() {
  const auto on_chosen = lifetime_.guard([this](ImportChoice choice) {
    target_.choice = std::make_shared<const ImportChoice>(std::move(choice));
    check_shared_queues();
  });
  const auto on_compared = then([this, on_chosen](const ComparisonRef& comparison) {
    target_.comparison = comparison;
    if (goes_back()) return plan_return();
    compute(
        env_,
        [comparison, estate = estate_, stored = stored_] {
          return choose_imports(*estate, *comparison, stored);
        },
        on_chosen);
  });
  compare_with_cluster(env_, estate_, knows_broker() ? CopyHistory::keep : CopyHistory::ignore,
                       on_compared);
}

/// No finding stops `back`, because a queue that is in danger waits by itself.
void Opening::plan_return() {
  const auto on_planned = lifetime_.guard([this](json::object plan) {
    plan_ = std::move(plan);
    decide();
  });
  env_.call("list_contents", {}, then([this, on_planned](Body answer) {
              compute(
                  env_,
                  [estate = estate_, record = record_, comparison = target_.comparison,
                   contents = std::move(answer.fields)] {
                    return make_return_plan(*estate, record, *comparison,
                                            array_in(contents, "queues"));
                  },
                  on_planned);
            }));
}

void Opening::check_shared_queues() {
  if (env_.catalogue().queue_count() == 0 || target_.choice->new_vhosts.empty() ||
      (knows_broker() && stored_.scope.is_whole_broker()))
    return assess();
  env_.call(
      "list_contents", {}, then([this](const Body& answer) {
        for (const json::value& item : array_in(answer.fields, "queues")) {
          const json::object& row = object_of(item);
          const ObjectName name{text_in(row, "vhost"), text_in(row, "name")};
          if (number_in(row, "messages") != 0 && !flag_in(row, "delays") &&
              estate_->queues.contains(name) && target_.choice->new_vhosts.contains(name.vhost))
            findings_.blockers.add(
                describe("queue", name) +
                " already has messages here, which would be mixed with those of the old broker");
        }
        assess();
      }));
}

bool Opening::takes_level() const {
  const metadata::Catalogue& catalogue = env_.catalogue();
  return catalogue.queue_count() == 0 && !catalogue.cluster().level_chosen &&
         level_of(*estate_) != catalogue.cluster().level;
}

void Opening::assess() {
  target_.capacity = env_.capacity();
  target_.level = takes_level() ? level_of(*estate_) : env_.catalogue().cluster().level;
  if (env_.catalogue().queue_count() == 0 && has_stray_guest(env_.catalogue(), *estate_))
    findings_.differences.add("the user 'guest' is deleted here, because the old broker has none");
  const auto on_tried = then([this](Body answer) {
    if (!flag_in(answer.fields, "ok"))
      return end(make_error(Errc::invalid_argument, text_in(answer.fields, "fault")));
    target_.dry_run = std::move(answer.fields);
    compute(
        env_,
        [estate = estate_, record = record_, target = target_, findings = findings_] {
          return make_plan(*estate, record, target, findings);
        },
        lifetime_.guard([this](json::object plan) {
          plan_ = std::move(plan);
          decide();
        }));
  });
  compute(
      env_,
      [estate = estate_] { return import_text(movable_definitions(estate->definitions), *estate); },
      lifetime_.guard([this, on_tried](const std::string& document) {
        import_here(env_, document, Import::dry_run, on_tried);
      }));
}

void Opening::decide() {
  if (goal_ == Phase::none) return end(std::move(plan_));
  Sentences blockers;
  for (std::string& text : texts_in(plan_, "blockers")) blockers.add(std::move(text));
  if (goal_ == Phase::moving && !blockers.empty() && !flag_in(args_, "force"))
    return end(make_error(
        Errc::conflict,
        "nothing was changed. Remove these causes, or accept them with --force:" + blockers.lines(),
        Cause::several_lines));
  create_user();
}

// ---- the login ----------------------------------------------------------------------------------

/// An own user has all permissions, may publish messages with any user_id, and keeps the operator's
/// password out of the store.
void Opening::create_user() {
  if (record_.source.own_user)
    return old_.send_all(grants(record_.source.user, estate_->closed_vhosts),
                         lifetime_.guard([this](const Result<void>&) { store_record(); }));
  if (goal_ == Phase::rehearsing && estate_->closed_vhosts.empty() && !stored_.source.own_user)
    return store_record();
  Source login = record_.source;
  login.own_user = true;
  login.user = stored_.source.user;
  login.password = stored_.source.password;
  if (!stored_.source.own_user) {
    login.user = fmt::format("{}.{:x}", own_user_prefix(env_.catalogue()), env_.wall_ms());
    login.password = fmt::format("Wm-{:016x}{:016X}", env_.random(), env_.random());
  }
  std::vector<ApiRequest> requests =
      grants(login.user, {estate_->vhosts.begin(), estate_->vhosts.end()});
  requests.insert(requests.begin(),
                  {HttpMethod::put, api_path({"users", login.user}),
                   json::serialize(json::object{{"password", login.password},
                                                {"tags", "administrator,impersonator"}})});
  old_.send_all(std::move(requests), lifetime_.guard([this, login](const Result<void>& result) {
    !result&& result.error().code == Errc::unavailable ? end(result.error()) : use_user(login);
  }));
}

/// A broker that asks only a directory about logins does not accept its own users.
void Opening::use_user(const Source& login) {
  const Source given = std::exchange(record_.source, login);
  old_.send({HttpMethod::get, "whoami"},
            lifetime_.guard([this, given](const Result<std::string>& answer) {
              if (answer) return store_record();
              if (answer.error().code == Errc::unavailable) return end(answer.error());
              const std::string unusable = std::exchange(record_.source, given).user;
              plan_["warnings"] = to_json_array(
                  {"the old broker accepts no new user, so your login is stored until the "
                   "migration ends; it needs all permissions and the tag impersonator"});
              old_.send_all({{HttpMethod::remove, api_path({"users", unusable})}},
                            then([this] { store_record(); }));
            }));
}

// ---- changing this cluster ----------------------------------------------------------------------

void Opening::store_record() {
  const metadata::Catalogue& catalogue = env_.catalogue();
  record_.phase = goal_;
  record_.forced = false;
  if (stored_.is_active()) return goes_back() ? complete({}) : import_definitions();
  // A second attempt after `back` goes on from the queues and streams of the first one.
  const bool begins_anew = !goes_back() && (!knows_broker() || catalogue.queue_count() == 0);
  std::vector<metadata::Command> commands = delete_notes(catalogue, kMovedNote);
  if (!knows_broker())
    commands = delete_notes(catalogue);
  else if (begins_anew || record_.scope != stored_.scope)
    for (const std::string_view totals : {kTotalsNote, kRelayNote})
      for (metadata::Command& command : delete_notes(catalogue, totals))
        commands.push_back(std::move(command));
  if (goes_back()) return complete(std::move(commands));
  if (begins_anew) {
    record_.id = env_.random() >> 1;
    record_.first_uid = 1 + highest_uid(catalogue);
  }
  record_.began_ms = env_.wall_ms();
  record_.imported = false;
  record_.cluster_id = estate_->cluster_id;
  record_.cluster_name = estate_->cluster_name;
  if (goal_ == Phase::rehearsing) commands.push_back(put_baseline(catalogue));
  commands.push_back(put_record(record_));
  commit_all(env_, std::move(commands), then([this] { import_definitions(); }));
}

void Opening::import_definitions() {
  std::vector<metadata::Command> commands;
  if (takes_level()) {
    metadata::PutCluster put;
    put.def.choose_level(level_of(*estate_));
    commands.emplace_back(std::move(put));
  }
  if (env_.catalogue().queue_count() == 0 && has_stray_guest(env_.catalogue(), *estate_))
    commands.emplace_back(metadata::DeleteUser{"guest"});
  const auto make_document = [estate = estate_, choice = target_.choice,
                              is_running = stored_.is_active() && stored_.imported] {
    std::vector<Definition> definitions = choice->imports;
    // A later import would bring back the MQTT sessions that their clients have discarded here.
    for (const std::string_view section : {"queues", "bindings"})
      for (const json::value& row : array_in(estate->definitions, section))
        if ((!is_running || choice->new_vhosts.contains(text_in(object_of(row), "vhost"))) &&
            defines_session(object_of(row), *estate))
          definitions.push_back({section, "", object_of(row)});
    return import_text(std::move(definitions), *estate);
  };
  const auto on_following = then([this] {
    compare_with_cluster(env_, estate_, CopyHistory::keep,
                         then([this](const ComparisonRef& after) { complete(after->updates); }));
  });
  const auto on_imported =
      then([this, on_following] { begin_following(env_, *estate_, record_, on_following); });
  const auto on_document = lifetime_.guard([this, on_imported](const std::string& document) {
    import_here(env_, document, Import::apply, on_imported);
  });
  commit_all(env_, std::move(commands), then([this, make_document, on_document] {
               compute(env_, make_document, on_document);
             }));
}

void Opening::complete(std::vector<metadata::Command> commands) {
  record_.imported = true;
  commands.push_back(put_record(record_));
  commit_all(env_, std::move(commands), then([this] { end(std::move(plan_)); }));
}

}  // namespace warren::migration
