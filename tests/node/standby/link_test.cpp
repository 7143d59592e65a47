// The link between two model clusters, under random changes and faults.

#include <gmock/gmock.h>

#include <optional>

#include "base/json_text.h"
#include "base/plumbing/json_reader.h"
#include "cluster/metadata/inert.h"
#include "node/broker/definitions/shovel_place.h"
#include "node/standby/link/definition_walk.h"
#include "node/standby/link/role_inquiry.h"
#include "tests/node/standby/two_sites.h"

namespace warren::standby {
namespace {

using metadata::SiteRole;

/// Cluster `b` follows cluster `a`, which has the queues `in` and `out`.
struct Sites {
  explicit Sites(unsigned seed) : time(seed) {
    a.other = &b;
    b.other = &a;
    declare("in");
    declare("out");
    metadata::SiteDef site;
    site.revision = 1;
    site.key.assign(kKeyBytes, 'k');
    a.must(site_command(site));
    b.request =
        std::make_unique<FollowRequest>(b, FollowRequest::Options{{"a"}, credential_text(site.key)},
                                        [](const Result<void>& result) { EXPECT_TRUE(result); });
    run(1500);
  }
  ~Sites() {
    a.driver.reset();
    b.driver.reset();
  }

  void declare(const std::string& name) {
    metadata::DeclareQueue queue;
    queue.def.vhost = "/";
    queue.def.name = name;
    a.apply(queue);
  }
  void run(Millis ms, const std::function<void()>& each = {}) {
    for (Millis passed = 0; passed < ms; passed += 25) {
      if (each) each();
      a.tick();
      b.tick();
      time.pass(25);
    }
  }
  /// What clients do on the primary: publish, move a message on, or acknowledge it.
  void work() {
    ModelSite& site = a.site().passive() ? b : a;
    if (site.site().passive()) return;
    ModelQueue &in = site.queue("in"), &out = site.queue("out");
    const std::uint64_t choice = time.below(10);
    if (choice < 5) {
      in.publish(std::to_string(++published));
      confirmed[std::to_string(published)] = time.now();
    } else if (choice < 8 && !in.messages.empty()) {
      out.publish(in.take(time.below(in.messages.size())));
    } else if (choice == 9 && !out.messages.empty()) {
      confirmed.erase(out.take(time.below(out.messages.size())));
    }
  }
  void disturb() {
    if (time.below(60) == 0) a.cut();
    if (time.below(120) == 0) (time.below(2) == 0 ? a : b).fail_over();
  }
  void change_a_definition();
  void expect_kept(ModelSite& site, Millis until) {
    std::set<std::string> there;
    for (const char* name : {"in", "out"})
      for (const auto& [position, body] : site.queue(name).messages) there.insert(body);
    for (const auto& [body, at] : confirmed)
      EXPECT_TRUE(at >= until || there.contains(body)) << body << " of " << at << " is lost";
  }
  std::uint64_t figure(const char* name) const { return number_in(b.driver->progress(), name); }
  SiteDriver::Answer keep_answer() {
    answer.reset();
    return [this](Result<json::object> result) { answer = std::move(result); };
  }
  /// Promotes `b` without force, and returns the reason of a refusal or "".
  std::string promote_b() {
    b.driver->promote(false, keep_answer());
    run(PromotionCheck::kWaitMs + 200);
    if (!answer) return "no answer";
    return *answer ? "" : answer->error().text;
  }
  void switch_to_b() {
    b.driver->switchover({{}, false, false, time.now() + 60'000}, keep_answer());
  }

  Timeline time;
  ModelSite a{time, "a"}, b{time, "b"};
  std::uint64_t published{0};
  std::map<std::string, Millis> confirmed;  ///< and not acknowledged
  std::optional<Result<json::object>> answer;
};

void Sites::change_a_definition() {
  const std::string name = "o" + std::to_string(time.below(4));
  const std::string other = "o" + std::to_string(time.below(4));
  const std::string vhost = time.below(2) == 0 ? "/" : "v";
  const bool yes = time.below(2) == 0;
  metadata::PutVhost put_vhost;
  put_vhost.def.name = "v";
  put_vhost.def.protected_from_deletion = yes;
  if (time.below(2) == 0) put_vhost.def.limits["max-queues"] = 1;
  metadata::DeclareQueue queue;
  queue.def.vhost = vhost;
  queue.def.name = name;
  queue.def.durable = time.below(4) != 0;
  const metadata::QueueDef* known = a.catalogue().find_queue(vhost, name);
  const metadata::BindingDef binding{vhost, other, name, yes, "key", {}};
  const std::vector<metadata::Command> commands{
      put_vhost,
      metadata::DeleteVhost{"v"},
      queue,
      queue,
      metadata::DeleteQueue{vhost, name},
      metadata::PauseQueue{known == nullptr ? 0 : known->uid, yes},
      metadata::DeclareExchange{{vhost, name, yes ? "topic" : "direct", true, yes, false, {}, ""}},
      metadata::DeleteExchange{vhost, name},
      metadata::Bind{binding},
      metadata::Bind{binding},
      metadata::Unbind{binding},
      metadata::PutUser{{name, other, "", {}, {}}},
      metadata::DeleteUser{name},
      metadata::PutPermission{{name, vhost, other, "", ""}},
      metadata::PutPolicy{{vhost, name, other, "all", "{}", 0, yes}},
      metadata::DeletePolicy{vhost, name, yes},
      metadata::PutParameter{{vhost, "component", name, other}},
      metadata::DeleteParameter{vhost, "component", name}};
  a.apply(commands[time.below(commands.size())]);
}

std::set<std::string> definitions_of(const ModelSite& site) {
  std::set<std::string> all;
  const auto add = [&all](metadata::Command command) {
    if (auto* queue = std::get_if<metadata::DeclareQueue>(&command)) queue->def.uid = 0;
    all.insert(metadata::encode_command(command));
  };
  for (DefinitionWalk walk(site.catalogue(), false); walk.next(add);) continue;
  return all;
}

void expect_equal_sites(Sites& sites) {
  EXPECT_EQ(definitions_of(sites.a), definitions_of(sites.b));
  for (const char* name : {"in", "out"})
    EXPECT_EQ(sites.a.queue(name).messages, sites.b.queue(name).messages) << name;
}

class StandbyLinkSeeds : public testing::TestWithParam<unsigned> {};
INSTANTIATE_TEST_SUITE_P(Seeds, StandbyLinkSeeds, testing::Range(0U, 12U));

TEST_P(StandbyLinkSeeds, TheCopyBecomesEqualAfterCutsFailoversAndLostAnswers) {
  Sites sites(GetParam());
  sites.a.fault_percent = sites.b.fault_percent = 3;
  sites.run(10'000, [&] {
    sites.work();
    sites.change_a_definition();
    sites.disturb();
  });
  sites.a.fault_percent = sites.b.fault_percent = 0;
  const auto calm = static_cast<std::uint64_t>(sites.time.now());
  for (int n = 0; n < 600 && sites.figure("equal_until_ms") <= calm; ++n) sites.run(25);
  ASSERT_GT(sites.figure("equal_until_ms"), calm) << sites.b.driver->progress();
  expect_equal_sites(sites);
  EXPECT_EQ(sites.figure("lag_messages"), 0U);
  EXPECT_EQ(sites.b.catalogue().check_invariants(), std::nullopt);
}

TEST_P(StandbyLinkSeeds, TheStandbyAlwaysHasWhatItClaimsAlsoOfMessagesThatMove) {
  Sites sites(GetParam());
  sites.a.fault_percent = 3;
  sites.run(6000, [&] {
    sites.work();
    sites.disturb();
    sites.expect_kept(sites.b, static_cast<Millis>(sites.figure("complete_until_ms")));
  });
  sites.a.reachable = false;
  sites.a.cut();
  sites.b.driver->promote(false, sites.keep_answer());
  sites.run(PromotionCheck::kWaitMs + 200);
  ASSERT_TRUE(sites.answer && *sites.answer);
  sites.expect_kept(sites.b, static_cast<Millis>(number_in(**sites.answer, "complete_until_ms")));

  sites.a.reachable = true;
  sites.run(1000);
  EXPECT_EQ(sites.a.site().role, SiteRole::fenced);
  EXPECT_FALSE(sites.b.site().fencing);
}

TEST_P(StandbyLinkSeeds, ADisturbedSwitchoverLeavesOnePrimaryWithEveryMessage) {
  Sites sites(GetParam());
  const auto step = [&] {
    sites.work();
    ASSERT_TRUE(sites.a.site().passive() || sites.b.site().passive());
  };
  sites.run(1000, step);
  sites.switch_to_b();
  sites.run(100 * static_cast<Millis>(GetParam()), step);
  GetParam() % 3 == 0 ? sites.a.cut() : (GetParam() % 3 == 1 ? sites.a : sites.b).fail_over();
  sites.run(5000, step);
  ASSERT_NE(sites.a.site().passive(), sites.b.site().passive());
  sites.expect_kept(sites.a.site().passive() ? sites.b : sites.a, sites.time.now());
  sites.run(8000);
  expect_equal_sites(sites);
}

/// A shovel on the primary, which moves messages to the queue `out` and stores its place.
struct PlacedShovel {
  Sites& sites;
  std::string name{std::string(broker::kShovelPlacePrefix) + "1"};
  std::int64_t moved{0};

  void move(int count) {
    for (; count > 0; --count) sites.a.queue("out").publish(std::to_string(moved++));
    const json::object place{
        {"job", "j"}, {"pass", json::object{{"tenure", 1}}}, {"offset", moved - 1}};
    sites.a.must(metadata::PutParameter{{"", "", name, json_text(place)}});
  }
  /// The number of messages that the shovel would not move again on the standby.
  std::int64_t passed_on_standby() const {
    const auto* record = find_global_parameter(sites.b.catalogue(), name);
    const json::value place = record != nullptr ? parsed_json(record->value) : nullptr;
    return member_in(place, "offset") == nullptr ? 0 : integer_in(place, "offset") + 1;
  }
};

TEST_P(StandbyLinkSeeds, ThePlaceOfAShovelFollowsItsDestinationAndSurvivesAPromotion) {
  Sites sites(GetParam());
  PlacedShovel shovel{sites};
  const auto expect_covered = [&] {
    EXPECT_LE(shovel.passed_on_standby(), std::ssize(sites.b.queue("out").messages));
  };
  for (int round = 0; round < 20; ++round) {
    shovel.move(round % 10 == 0 ? 100 : 2);
    sites.run(500, [&] {
      if (round < 10) sites.disturb();
      expect_covered();
    });
  }
  sites.run(5'000, expect_covered);
  EXPECT_EQ(shovel.passed_on_standby(), shovel.moved);
  sites.a.reachable = false;
  sites.a.cut();
  ASSERT_EQ(sites.promote_b(), "");
  EXPECT_EQ(shovel.passed_on_standby(), shovel.moved);
}

TEST(StandbyLink, ASwitchoverWaitsForTheLastPlaceOfAShovel) {
  Sites sites(1);
  PlacedShovel shovel{sites};
  sites.switch_to_b();
  sites.run(5'000, [&] {
    if (!sites.a.site().passive()) shovel.move(1);
  });
  ASSERT_EQ(sites.b.site().role, SiteRole::primary);
  EXPECT_EQ(shovel.passed_on_standby(), shovel.moved);
}

TEST(StandbyLink, TheNextGreetingCompletesASwitchoverWhoseLastAnswerWasLost) {
  Sites sites(1);
  sites.a.cut_after = "hand_over";
  sites.run(500, [&] { sites.work(); });
  sites.switch_to_b();
  sites.run(4000, [&] { sites.work(); });
  ASSERT_TRUE(sites.answer && *sites.answer);
  EXPECT_EQ(sites.a.site().role, SiteRole::standby);
  EXPECT_EQ(sites.b.site().role, SiteRole::primary);
  EXPECT_EQ(sites.a.site().epoch, sites.b.site().epoch);
  sites.expect_kept(sites.b, sites.time.now());
}

TEST(StandbyLink, APrimaryWhoseStandbyFallsSilentServesItsClientsAgain) {
  Sites sites(1);
  sites.switch_to_b();
  for (int n = 0; n < 100 && !sites.a.site().passive(); ++n) sites.run(25);
  ASSERT_EQ(sites.a.site().role, SiteRole::handing_over);
  sites.a.one_way_ms = 1'000'000;
  sites.run(Switchover::kPrimaryWaitsMs + 1000);
  EXPECT_EQ(sites.a.site().role, SiteRole::primary);
  EXPECT_EQ(sites.b.site().role, SiteRole::standby);
  ASSERT_TRUE(sites.answer && !*sites.answer);
  EXPECT_THAT(sites.answer->error().text, testing::HasSubstr("roles have not changed"));
}

TEST(StandbyLink, TheLagStaysBelowASecondWithARoundTripOf100Ms) {
  Sites sites(1);
  sites.run(5000, [&] {
    sites.work();
    EXPECT_LT(sites.time.now() - static_cast<Millis>(sites.figure("current_until_ms")), 1000);
  });
}

TEST(StandbyLink, AStandbyHasTheOrderOfAHashRingAlsoAfterAQueueIsBoundAgain) {
  Sites sites(1);
  metadata::DeclareExchange ring;
  ring.def.vhost = "/";
  ring.def.name = "ring";
  ring.def.type = "x-consistent-hash";
  ring.def.hash_algorithm = metadata::HashAlgorithm::rabbitmq;
  sites.a.must(ring);
  const auto to = [](const char* queue) {
    return metadata::BindingDef{"/", "ring", queue, true, "1", {}};
  };
  const auto ranks_on_standby = [&sites] {
    sites.run(3000);
    std::map<std::string, std::uint64_t> ranks;
    for (const auto& binding : sites.b.catalogue().bindings_from("/", "ring"))
      ranks[binding.destination] = binding.rank;
    return ranks;
  };
  for (const char* queue : {"out", "in"}) sites.a.must(metadata::Bind{to(queue)});
  using testing::Pair;
  EXPECT_THAT(ranks_on_standby(), testing::ElementsAre(Pair("in", 2), Pair("out", 1)));
  sites.a.must(metadata::Unbind{to("out")});
  sites.a.must(metadata::Bind{to("out")});
  EXPECT_THAT(ranks_on_standby(), testing::ElementsAre(Pair("in", 2), Pair("out", 3)));
}

TEST(StandbyLink, AQueueThatLostTheEndOfItsLogIsCopiedAnew) {
  Sites sites(1);
  for (const char* body : {"one", "two", "three"}) sites.a.queue("in").publish(body);
  sites.run(1500);
  sites.a.queue("in") = {{{1, "other"}}, 2, 99};
  bool was_incomplete = false;
  sites.run(4000, [&] { was_incomplete |= sites.b.site().complete_until_ms == 0; });
  EXPECT_TRUE(was_incomplete);
  expect_equal_sites(sites);
  EXPECT_EQ(text_in(sites.b.driver->progress(), "link"), "following");
}

TEST(StandbyLink, TheStoreOfAnExchangeIsReadAgainWhenAQueueIsCopiedAnew) {
  Sites sites(1);
  sites.a.must(metadata::DeclareExchange{{"/", "later", "direct", true, false, false, {}, ""}});
  metadata::DeclareQueue declare;
  declare.def.vhost = "/";
  declare.def.name = "later";
  declare.def.delays = true;
  sites.a.must(declare);
  const auto store_on = [](ModelSite& site) -> ModelQueue& {
    return site.queues[site.catalogue().find_delay("/", "later")->uid];
  };
  for (const char* body : {"sent", "waiting"}) store_on(sites.a).publish(body);
  store_on(sites.a).take(0);
  for (const char* body : {"one", "two", "three"}) sites.a.queue("in").publish(body);
  sites.run(4000);
  ASSERT_NE(sites.b.catalogue().find_delay("/", "later"), nullptr);
  // The model has no routes. The window that would renew them removes this message instead.
  store_on(sites.b).messages.emplace(1, "outdated");
  sites.run(1500);
  ASSERT_EQ(store_on(sites.b).messages.size(), 2U);
  sites.a.queue("in") = {{{1, "other"}}, 2, 99};
  sites.run(6000);
  expect_equal_sites(sites);
  EXPECT_EQ(store_on(sites.b).messages, store_on(sites.a).messages);
  EXPECT_GT(sites.figure("equal_until_ms"), static_cast<std::uint64_t>(sites.time.now() - 2000));
}

TEST(StandbyLink, APromotedClusterNeverFollowsItsOutdatedPrimary) {
  Sites sites(1);
  metadata::ClusterDef promoted_b = sites.b.catalogue().cluster();
  promoted_b.site = promoted(promoted_b.site, true);
  const Hello outdated = hello_of(sites.a.catalogue().cluster());
  EXPECT_THAT(may_copy(promoted_b, outdated).error().text, testing::HasSubstr("outdated primary"));
  EXPECT_FALSE(fenced_by(promoted_b, outdated, {}));
}

/// Runs the inquiry of a starting node of `a`, and returns how long it takes. `b` does not dial.
Millis time_of_inquiry(Sites& sites) {
  const Millis began = sites.time.now();
  for (RoleInquiry inquiry(sites.a); inquiry.tick();) sites.time.pass(25);
  return sites.time.now() - began;
}

TEST(StandbyLink, AStartingPrimaryFencesItselfIfItsStandbyWasPromoted) {
  Sites sites(1);
  EXPECT_LT(time_of_inquiry(sites), 500);
  EXPECT_EQ(sites.a.site().role, SiteRole::primary);
  sites.b.driver->promote(true, sites.keep_answer());
  sites.time.pass(100);
  sites.b.reachable = false;
  sites.time.at(sites.time.now() + 3000, [&] { sites.b.reachable = true; });
  EXPECT_LT(time_of_inquiry(sites), RoleInquiry::kWaitMs);
  EXPECT_EQ(sites.a.site().role, SiteRole::fenced);
  EXPECT_EQ(sites.a.site().addresses, sites.b.own_addresses());
}

TEST(StandbyLink, AStartingPrimaryWaitsOnlyBrieflyForASilentStandbyAndNotForADetachedOne) {
  Sites sites(1);
  sites.b.reachable = false;
  EXPECT_EQ(time_of_inquiry(sites), RoleInquiry::kWaitMs);
  EXPECT_EQ(sites.a.site().role, SiteRole::primary);
  sites.b.driver->detach(sites.keep_answer());
  sites.time.pass(500);
  EXPECT_EQ(time_of_inquiry(sites), 0);
}

TEST(StandbyLink, AStandbyTakesEachNewLevelOfItsPrimaryAndReportsALevelOfItsOwn) {
  using metadata::CompatLevel;
  Sites sites(1);
  const auto choose = [&sites](ModelSite& site, CompatLevel level) {
    metadata::PutCluster put;
    put.def.choose_level(level);
    site.must(put);
    sites.b.fail_over();
    sites.run(1500);
    return sites.b.catalogue().cluster().level;
  };
  EXPECT_EQ(choose(sites.a, CompatLevel::v4_2), CompatLevel::v4_2);
  EXPECT_EQ(sites.b.driver->fitness().at("fit"), true);
  EXPECT_EQ(choose(sites.a, CompatLevel::v4_3), CompatLevel::v4_3);
  EXPECT_EQ(choose(sites.a, CompatLevel::v3_10), CompatLevel::v3_10);
  EXPECT_EQ(choose(sites.b, CompatLevel::v4_2), CompatLevel::v4_2);
  EXPECT_THAT(texts_in(sites.b.driver->fitness(), "problems"),
              testing::ElementsAre(testing::HasSubstr("set_compat_level 3.10")));
}

TEST(StandbyLink, ANewLeaderOfAStandbyKnowsThePluginsOfALostPrimary) {
  Sites sites(1);
  sites.a.plugins = {"rabbitmq_mqtt"};
  sites.run(2000);
  sites.a.reachable = false;
  sites.b.fail_over();
  sites.b.driver->promote(false, sites.keep_answer());
  sites.run(3000);
  ASSERT_TRUE(sites.answer && *sites.answer);
  EXPECT_THAT(texts_in(**sites.answer, "warnings"),
              testing::ElementsAre(testing::HasSubstr("plugin rabbitmq_mqtt")));
}

TEST(StandbyLink, AStandbyFollowsAndFencesAPrimaryWhoseHostsWereReplaced) {
  Sites sites(1);
  sites.b.reachable = false;
  sites.b.cut();
  sites.a.hosts = {"a", "a2"};
  sites.run(2000);
  sites.a.hosts = {"a2"};
  sites.b.fail_over();
  sites.a.queue("in").publish("one");
  sites.run(2000);
  expect_equal_sites(sites);
  EXPECT_THAT(members_of(sites.b.catalogue(), sites.b.site().peer_id),
              testing::ElementsAre("a2:26672"));
  sites.b.driver->promote(true, sites.keep_answer());
  sites.run(1000);
  EXPECT_EQ(sites.a.site().role, SiteRole::fenced);
}

TEST(StandbyLink, APrimaryAnnouncesItselfToAStandbyThatKnowsNoneOfItsHosts) {
  Sites sites(1);
  sites.a.hosts = {"a2"};
  sites.a.fail_over();
  sites.a.queue("in").publish("one");
  sites.run(3000);
  expect_equal_sites(sites);
}

TEST(StandbyLink, APromotionAsksAllHostsAtOnce) {
  Sites sites(1);
  for (int n = 0; n < 20; ++n) sites.a.hosts.push_back("a" + std::to_string(n));
  sites.run(1000);
  sites.a.hosts = {"a19"};
  sites.b.reachable = false;
  sites.b.cut();
  EXPECT_THAT(sites.promote_b(), testing::HasSubstr("still answers"));
}

TEST(StandbyLink, APromotionIsRefusedWhileAPrimaryRunsThatCannotBeCopied) {
  Sites sites(1);
  sites.a.must(metadata::PutCluster{{"", "", {"newer"}}});
  sites.a.cut();
  EXPECT_THAT(sites.promote_b(), testing::HasSubstr("still answers"));
  metadata::SiteDef rotated = sites.a.site();
  ++rotated.revision;
  rotated.key.assign(kKeyBytes, 'r');
  sites.a.must(site_command(rotated));
  sites.a.cut();
  EXPECT_THAT(sites.promote_b(), testing::HasSubstr("another credential"));
}

TEST(StandbyLink, ARunningPrimaryFencesItselfIfAnOlderStandbyCannotFindIt) {
  Sites sites(1);
  sites.b.exchanges_members = false;
  sites.b.hosts = {"b2"};
  sites.run(1000);
  sites.a.hosts = {"a2"};
  sites.a.cut();
  EXPECT_EQ(sites.promote_b(), "");
  sites.run(2 * StandbyWatch::kIntervalMs);
  EXPECT_EQ(sites.a.site().role, SiteRole::fenced);
}

TEST(StandbyLink, AStandbySaysThatAnOlderPrimaryDoesNotReportItsMembers) {
  Sites sites(1);
  sites.a.exchanges_members = sites.b.exchanges_members = false;
  sites.b.fail_over();
  for (const auto& command : forget_standbys(sites.b.catalogue())) sites.b.must(command);
  sites.a.queue("in").publish("one");
  sites.run(2000);
  expect_equal_sites(sites);
  EXPECT_THAT(texts_in(sites.b.driver->fitness(), "unknown"),
              testing::ElementsAre(testing::HasSubstr("its members")));
}

TEST(StandbyLink, TheLagAndTheFitnessAreUnknownWithoutThePrimaryOrTheOwnLeader) {
  Sites sites(1);
  SiteDriver member(sites.b);
  member.take_progress(sites.b.driver->progress());
  EXPECT_EQ(member.progress().at("lag_messages"), 0);
  EXPECT_EQ(sites.b.driver->fitness().at("fit"), true);
  sites.a.reachable = false;
  sites.a.cut();
  sites.run(6000);
  for (const SiteDriver* driver : {&member, sites.b.driver.get()}) {
    EXPECT_TRUE(driver->progress().at("lag_messages").is_null());
    EXPECT_TRUE(driver->progress().at("queues_behind").is_null());
    EXPECT_TRUE(driver->fitness().at("fit").is_null());
  }
}

metadata::Command put_retained(const std::string& topic, std::uint64_t revision,
                               std::size_t bytes) {
  return metadata::ChangeClientState{
      .vhost = "/", .put = {{"/", "r" + topic, revision, 0, 0, std::string(bytes, 'x')}}};
}

TEST(StandbyLink, AQueueIsInertOnTheStandbyUntilThePrimaryActivatesIt) {
  Sites sites(1);
  metadata::DeclareQueue copy;
  copy.def.vhost = "/";
  copy.def.name = "copy";
  copy.def.arguments.set(std::string(metadata::kInertArgument), FieldValue(true));
  sites.a.apply(copy);
  for (const bool inert : {true, false}) {
    sites.run(2000);
    const metadata::QueueDef* queue = sites.b.catalogue().find_queue("/", "copy");
    ASSERT_NE(queue, nullptr);
    EXPECT_EQ(metadata::is_inert(queue->arguments), inert);
    if (inert) sites.a.apply(metadata::Activate{"/", "copy", false});
  }
}

TEST(StandbyLink, ClientStateIsCopiedChangedAndDeleted) {
  Sites sites(1);
  for (int n = 0; n < 100; ++n) sites.a.must(put_retained(std::to_string(n), 1, 5000));
  sites.run(4000);
  EXPECT_EQ(definitions_of(sites.a), definitions_of(sites.b));
  sites.a.must(put_retained("7", 2, 1));
  sites.a.must(metadata::ChangeClientState{.vhost = "/", .erase = {"r8"}});
  sites.run(4000);
  const metadata::ClientState& copy = sites.b.catalogue().find_vhost("/")->client_state;
  ASSERT_NE(copy.find("r7"), nullptr);
  EXPECT_EQ(copy.find("r7")->value, "x");
  EXPECT_EQ(copy.find("r8"), nullptr);
  EXPECT_EQ(definitions_of(sites.a), definitions_of(sites.b));
}

TEST(StandbyLink, AWalkSkipsKnownClientStateAndTakesOneLargeEntryInAStep) {
  Sites sites(1);
  for (std::uint64_t n = 1; n <= 4; ++n) sites.a.must(put_retained(std::to_string(n), n, 100'000));
  DefinitionWalk walk(sites.a.catalogue(), false,
                      [](const std::string&, std::uint64_t revision) { return revision == 2; });
  std::vector<std::uint64_t> visited;
  for (bool more = true; more;) {
    const std::size_t before = visited.size();
    more = walk.next([&visited](const metadata::Command& command) {
      if (const auto* entry = client_entry_of(command)) visited.push_back(entry->revision);
    });
    EXPECT_LE(visited.size(), before + 1);
  }
  EXPECT_THAT(visited, testing::ElementsAre(1U, 3U, 4U));
}

/// Gives the queue `in` the other type and a new limit, and keeps the former ones.
void alter_input_queue(ModelSite& site) {
  using enum metadata::QueueType;
  const metadata::QueueDef& queue = *site.catalogue().find_queue("/", "in");
  metadata::AlterQueue alter{queue.uid, queue.revision, queue.type == quorum ? classic : quorum};
  alter.arguments.set("x-max-length", std::int64_t{queue.revision});
  alter.former.push_back({queue.type, queue.arguments, queue.revision});
  site.must(alter);
}

TEST_P(StandbyLinkSeeds, TheCopyOfAnAlteredQueueIsAlteredInPlace) {
  Sites sites(GetParam());
  const metadata::QueueUid copy = sites.b.catalogue().find_queue("/", "in")->uid;
  sites.a.fault_percent = sites.b.fault_percent = 3;
  sites.run(4000, [&] {
    sites.work();
    sites.disturb();
    if (sites.time.below(10) == 0) alter_input_queue(sites.a);
  });
  sites.a.fault_percent = sites.b.fault_percent = 0;
  sites.run(15'000);
  const metadata::QueueDef original = *sites.a.catalogue().find_queue("/", "in");
  sites.a.must(metadata::NoteFormerUse{original.uid, original.revision - 1, 777});
  sites.run(1500);
  expect_equal_sites(sites);
  ASSERT_NE(sites.b.catalogue().find_queue(copy), nullptr);
  EXPECT_EQ((*sites.b.catalogue().find_queue(copy)->former).at(0).last_used_ms, 777);
  EXPECT_EQ(text_in(sites.b.driver->progress(), "error"), "");
}

TEST_P(StandbyLinkSeeds, NoMessageOvertakesTheAlterationThatDecidesItsPriority) {
  Sites sites(GetParam());
  const auto type_on = [](const ModelSite& site) {
    return site.catalogue().find_queue("/", "in")->type;
  };
  for (std::size_t round = 0; round < 20; ++round) {
    sites.a.queue("in").publish("before");
    sites.run(static_cast<Millis>(sites.time.below(200)));
    alter_input_queue(sites.a);
    sites.a.queue("in").publish("after");
    const auto is_copied = [&] { return sites.b.queue("in").messages.size() == 2 * (round + 1); };
    for (int n = 0; n < 600 && !is_copied(); ++n) sites.run(25);
    ASSERT_TRUE(is_copied());
    ASSERT_EQ(type_on(sites.b), type_on(sites.a));
  }
}

TEST(StandbyLink, AConnectedStandbyGetsNoMessagesWhileItLacksAFlagOfItsPrimary) {
  Sites sites(1);
  const metadata::PutCluster flag{{"", "", {"newer"}}};
  sites.a.must(flag);
  sites.a.queue("in").publish("in the new format");
  sites.run(1500);
  EXPECT_THAT(text_in(sites.b.driver->progress(), "error"), testing::HasSubstr("flag newer"));
  EXPECT_TRUE(sites.b.queue("in").messages.empty());
  sites.b.must(flag);
  sites.run(15'000);
  expect_equal_sites(sites);
}

TEST(StandbyLink, AStandbyNeedsTheFeatureFlagsOfItsPrimary) {
  Sites sites(1);
  sites.a.must(metadata::PutCluster{{"", "", {"newer"}}});
  sites.a.cut();
  sites.run(1000);
  EXPECT_THAT(text_in(sites.b.driver->progress(), "error"), testing::HasSubstr("flag newer"));
}

TEST(StandbyLink, ARoleChangesOnlyFromTheRevisionThatItWasMadeFromAndIsStored) {
  Sites sites(1);
  const metadata::SiteDef before = sites.b.site();
  metadata::SiteDef next = promoted(before, true);
  ++next.revision;
  EXPECT_TRUE(sites.b.apply(site_command(next)));
  EXPECT_FALSE(sites.b.apply(site_command(before)));
  next.role = SiteRole::fenced;
  EXPECT_FALSE(sites.b.apply(site_command(next)));
  sites.b.must(metadata::PutCluster{{"", "renamed", {}}});
  metadata::Catalogue restored;
  for (const auto& row : sites.b.catalogue().rows())
    EXPECT_TRUE(restored.restore_row(row.key, row.value.value_or("")));
  (void)restored.restored();
  EXPECT_EQ(restored.cluster().site.epoch, 1U);
  EXPECT_TRUE(restored == sites.b.catalogue());
}

}  // namespace
}  // namespace warren::standby
