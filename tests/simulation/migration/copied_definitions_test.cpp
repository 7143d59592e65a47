// A migration copies only the chosen virtual hosts, and undoes no change of an operator.

#include "node/access/passwords.h"
#include "tests/simulation/migration/scenario.h"

namespace warren::simulation::sites {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class MigratingDefinitions : public MigrationScenario {
 protected:
  const metadata::Catalogue& here() { return new_.site.catalogue(); }
  std::size_t bindings_here(const char* queue) {
    return here().bindings_to("/", queue, true).size();
  }
  bool has_password(const char* name, const char* password) {
    const metadata::UserDef* user = here().find_user(name);
    return user != nullptr &&
           access::verify_password(user->hashing_algorithm, user->password_hash, password);
  }
  void add_staging() {
    define(old_, "vhosts", R"("name": "staging")");
    permit(old_, "guest", "staging");
    declare(old_, "trial", "", "staging");
    declare(old_, "orders");
    publish(old_, {"", "orders"}, 5);
  }
};

TEST_F(MigratingDefinitions, VirtualHostsMoveAndReturnOneAtATime) {
  add_staging();
  ScriptedClient& production = connect(old_);
  EXPECT_THAT(attempt("start", "stagign"), HasSubstr("has no virtual host 'stagign'"));
  run("start", "staging");
  restart_after_idle_time();
  run("start");
  run("finish", "staging");
  EXPECT_EQ(phase(), "finished") << status();
  EXPECT_NE(here().find_queue("staging", "trial"), nullptr);
  EXPECT_EQ(here().find_queue("/", "orders"), nullptr);
  EXPECT_EQ(length(old_, "orders"), 5U);

  production.use(nullptr);
  run("start", "/");
  run("finish");
  run("back", "staging");
  EXPECT_EQ(phase(), "returned") << status();
  EXPECT_THAT(status(), Not(HasSubstr("orders")));
  EXPECT_EQ(length(new_, "orders"), 5U);
  run("back", "/");
  EXPECT_EQ(length(old_, "orders"), 5U);
}

TEST_F(MigratingDefinitions, AVirtualHostCanJoinARunningMigrationButNotLeaveIt) {
  add_staging();
  run("start", "staging");
  run("start", "/");
  EXPECT_EQ(length(new_, "orders"), 5U);
  for (const char* step : {"finish", "back"})
    EXPECT_THAT(attempt(step, "staging"), HasSubstr("cannot be limited to 'staging'"));
  EXPECT_EQ(phase(), "moving");
}

TEST_F(MigratingDefinitions, NeitherARestartNorARepeatedStartUndoesADeletion) {
  set_user(old_, "leaver", "secret");
  declare(old_, "mail");
  bind(old_, "mail", "early");
  run("start");
  bind(old_, "mail", "late");
  pass_seconds(5);
  ASSERT_EQ(bindings_here("mail"), 2U);
  for (const metadata::BindingDef& binding : here().bindings_to("/", "mail", true))
    new_.site.commit(metadata::Unbind{binding});
  new_.site.commit(metadata::DeleteUser{"leaver"});
  permit(old_, "leaver", "/");
  set_user(old_, "joiner", "secret");
  restart_after_idle_time();
  EXPECT_THAT(run("start"), HasSubstr("user 'leaver' was deleted here"));
  EXPECT_TRUE(has_password("joiner", "secret"));
  EXPECT_EQ(bindings_here("mail"), 0U);

  // The applications that have gone back rely on the old broker's bindings.
  run("back");
  run("start");
  EXPECT_EQ(bindings_here("mail"), 2U);
  EXPECT_EQ(here().find_user("leaver"), nullptr);
}

TEST_F(MigratingDefinitions, ADeletedQueueThatGetsMessagesReturnsWithItsBindings) {
  declare(old_, "mail");
  bind(old_, "mail", "offers");
  run("start");
  new_.site.commit(metadata::DeleteQueue{"/", "mail"});
  restart_after_idle_time();
  run("start");
  EXPECT_EQ(here().find_queue("/", "mail"), nullptr);
  publish(old_, {"", "mail"}, 3);
  EXPECT_EQ(bindings_here("mail"), 1U);
  EXPECT_EQ(length(new_, "mail"), 3U);
}

TEST_F(MigratingDefinitions, ARepeatedStartCopiesTheOldBrokersChangesAndReportsConflicts) {
  for (const char* user : {"there", "here", "both", "gone"}) set_user(old_, user, "first");
  set_policy(old_, "mail", R"("max-length": 10)");
  run("start");
  for (const char* user : {"there", "both"}) set_user(old_, user, "old");
  for (const char* user : {"here", "both"}) set_user(new_, user, "new");
  old_.site.commit(metadata::DeleteUser{"gone"});
  set_policy(old_, "mail", R"("max-length": 99)");
  restart_after_idle_time();
  const std::string plan = run("start");
  EXPECT_THAT(plan, HasSubstr("user 'both' was changed on both brokers"));
  EXPECT_THAT(plan, HasSubstr("user 'gone' was deleted on the old broker"));
  EXPECT_TRUE(has_password("there", "old"));
  EXPECT_TRUE(has_password("here", "new"));
  EXPECT_TRUE(has_password("both", "new"));
  EXPECT_TRUE(has_password("gone", "first"));
  EXPECT_THAT(here().find_vhost("/")->policies.at("mail").definition, HasSubstr("99"));
}

TEST_F(MigratingDefinitions, OnlyAQuorumQueueWithoutADeliveryLimitRequeuesToTheBack) {
  const auto requeues_to_back = [](Listener& side, const char* queue) {
    const FieldValue* place =
        side.site.catalogue().find_queue("/", queue)->arguments.find("x-requeue-to");
    return place != nullptr && place->as_string() == "back";
  };
  declare(old_, "classic");
  declare(old_, "unlimited", R"("x-queue-type": "quorum", "x-delivery-limit": -1)");
  declare(old_, "limited", R"("x-queue-type": "quorum")");
  set_policy(old_, "limited", R"("delivery-limit": 5)");
  run("start");
  run("finish");
  EXPECT_THAT(status(), HasSubstr(R"("differences":[])"));
  EXPECT_TRUE(requeues_to_back(new_, "unlimited"));
  for (const char* queue : {"classic", "limited"}) EXPECT_FALSE(requeues_to_back(new_, queue));
  old_.site.commit(metadata::DeleteQueue{"/", "unlimited"});
  run("back");
  ASSERT_NE(old_.site.catalogue().find_queue("/", "unlimited"), nullptr);
  EXPECT_FALSE(requeues_to_back(old_, "unlimited"));
}

TEST_F(MigratingDefinitions, ALateRequestOfAnEarlierStepNeitherLocksTheMigrationOutNorLeavesAUser) {
  declare(old_, "orders");
  publish(old_, {"", "orders"}, 5);
  run("start");
  const std::string earlier_user = migration::stored_record(here()).source.user;
  run("finish");
  ScriptedClient& straggler = connect(new_);
  run("back");
  ASSERT_EQ(phase(), "returning");
  set_user(old_, earlier_user.c_str(), "stale");
  restart_after_idle_time();
  straggler.use(nullptr);
  pass_seconds(20);
  EXPECT_EQ(phase(), "returned") << status();
  EXPECT_EQ(length(old_, "orders"), 5U);
  EXPECT_EQ(old_.site.catalogue().users().size(), 1U);
}

TEST_F(MigratingDefinitions, ALateRequestOfAnEarlierRehearsalLeavesNoUserAfterTheDiscard) {
  define(old_, "vhosts", R"("name": "closed")");
  run("rehearse");
  const migration::Source earlier = migration::stored_record(here()).source;
  ASSERT_TRUE(earlier.own_user);
  run("discard");
  run("rehearse");
  set_user(old_, earlier.user.c_str(), "stale");
  run("discard");
  EXPECT_EQ(old_.site.catalogue().users().size(), 1U);
}

}  // namespace
}  // namespace warren::simulation::sites
