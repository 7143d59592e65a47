// Clients on two of four nodes while leaders change, nodes die and streams break, by seed. In the end: everything that
// was confirmed came, nothing stands in the log twice, and what was delivered as new was new and in order.

#include "tests/node/queues/group/group_fixture.h"
#include "tests/support/seeds.h"

#include <cstdlib>
#include <set>

namespace warren::broker::test {
namespace {

class GroupModelTest : public GroupTest {
 protected:
  GroupModelTest() : GroupTest(4) {}

  struct Publisher {
    TestClient* client;
    char name;
    int sent{0};
    ConfirmLedger confirms;
    std::set<int> confirmed;
  };
  struct Consumer {
    TestClient* client;
    std::vector<std::uint64_t> unacked;
    std::map<char, int> last_fresh;  ///< by publisher
    bool consumes{true};
    int closing{0};  ///< channels that its next answers are of
  };

  void begin() {
    FieldTable arguments;
    single_ = prng_.chance(1, 3);
    if (single_) arguments.set("x-single-active-consumer", FieldValue(true));
    declare(std::move(arguments));
    elect(static_cast<MemberId>(prng_.between(1, 4)));
    run();
    for (const MemberId on : {1, 2}) {
      auto& publisher = client_on(on, cancel_notify());
      confirms_on(publisher);
      publishers_.push_back({&publisher, static_cast<char>('a' + on), 0, {}, {}});
      auto& consumer = client_on(on, cancel_notify());
      consumer.send(1, amqp::BasicQos{0, static_cast<std::uint16_t>(prng_.between(0, 5)), false});
      consume(consumer, "q", "tag");
      consumers_.push_back({&consumer, {}, {}});
    }
    run();
    for (auto& c : consumers_) c.client->receive();
  }

  void look() {
    for (auto& p : publishers_)
      for (const std::int64_t number : p.confirms.take(p.client->receive())) {
        ASSERT_GT(number, 0) << "refused, though a leader came soon";
        p.confirmed.insert(static_cast<int>(number));
      }
    for (auto& c : consumers_)
      for (const Received& r : c.client->receive()) {
        if (r.id() == amqp::ChannelOpenOk::kId) --c.closing;
        const bool got = r.id() == amqp::BasicGetOk::kId;
        if ((r.id() != amqp::BasicDeliver::kId && !got) || c.closing > 0) continue;
        c.unacked.push_back(got ? r.frame.as<amqp::BasicGetOk>().delivery_tag : r.frame.as<amqp::BasicDeliver>().delivery_tag);
        came_.insert(r.body);
        if (got ? r.frame.as<amqp::BasicGetOk>().redelivered : r.frame.as<amqp::BasicDeliver>().redelivered) continue;
        ASSERT_TRUE(fresh_.insert(r.body).second) << r.body << " came as new twice";
        int& last = c.last_fresh[r.body[0]];
        const int number = std::atoi(r.body.c_str() + 1);
        ASSERT_LT(last, number) << "out of order";
        last = number;
      }
  }

  void step() {
    switch (prng_.below(18)) {
      case 0: case 1: case 2: {
        Publisher& p = publishers_[prng_.below(2)];
        for (std::uint64_t n = prng_.between(1, 4); n > 0; --n) {
          p.confirms.sent(static_cast<std::uint64_t>(++p.sent));
          publish(*p.client, "q", p.name + std::to_string(p.sent));
        }
        return;
      }
      case 3: case 4: {
        Consumer& c = consumers_[prng_.below(2)];
        if (c.unacked.empty()) return;
        const std::size_t at = prng_.below(c.unacked.size());
        if (prng_.chance(1, 8)) {
          c.client->send(1, amqp::BasicNack{c.unacked[at], false, true});
        } else {
          ack(*c.client, c.unacked[at], false);
        }
        c.unacked.erase(c.unacked.begin() + static_cast<std::ptrdiff_t>(at));
        return;
      }
      case 5: case 6: return commit(prng_.between(1, 5));
      case 7: {
        const MemberId to = prng_.between(1, 4);
        if (node(to).alive) elect(to, prng_.below(4));
        return;
      }
      case 8: {
        const MemberId victim = prng_.between(3, 4);
        if (!node(victim).alive) return revive(victim);
        kill(victim);
        for (const Node& n : nodes_)
          if (n.alive) broker(n.id).pipes().on_node_down(victim);
        if (queue_.leader == victim) elect(prng_.between(1, 2), prng_.below(4));
        return;
      }
      case 9: {
        const MemberId a = prng_.between(1, 4), b = prng_.between(1, 4);
        if (a == b || !node(a).alive || !node(b).alive) return;
        net_.up(a, b) ? part(a, b) : join(a, b);
        return;
      }
      case 10: {  // one of them takes the other for dead
        const MemberId a = prng_.between(1, 4), b = prng_.between(1, 4);
        if (a != b && node(a).alive && node(b).alive) broker(a).pipes().on_node_down(b);
        return;
      }
      case 12: {
        Consumer& c = consumers_[prng_.below(2)];
        if (!prng_.chance(1, 3)) return;
        if (std::exchange(c.consumes, !c.consumes))
          c.client->send(1, amqp::BasicCancel{"tag", true});
        else
          consume(*c.client, "q", "tag");
        return;
      }
      case 13: {  // what it holds goes back
        Consumer& c = consumers_[prng_.below(2)];
        if (!prng_.chance(1, 4) || !c.consumes) return;
        look();
        c.client->send(1, amqp::ChannelClose{});
        c.client->send(1, amqp::ChannelOpen{});
        consume(*c.client, "q", "tag");
        c.unacked.clear();
        ++c.closing;
        return;
      }
      case 14:
        if (!single_) consumers_[prng_.below(2)].client->send(1, amqp::BasicGet{0, "q", false});
        return;
      case 15: {
        Consumer& c = consumers_[prng_.below(2)];
        look();
        if (c.unacked.empty() || !prng_.chance(1, 4)) return;
        c.client->send(1, amqp::BasicNack{c.unacked.back(), true, prng_.chance(1, 2)});
        c.unacked.clear();
        return;
      }
      case 11:
        if (prng_.chance(1, 4)) pass(prng_.between(50, 1'200));
        return;
      default:
        for (std::uint64_t n = prng_.between(1, 6); n > 0; --n) deliver_one();
        for (Node& n : nodes_)
          if (n.alive) turn(n);
    }
  }

  void revive(MemberId id) {
    restart(id);
    for (const Node& n : nodes_)
      if (n.id != id && n.alive) join(id, n.id);
  }

  void finish() {
    for (Node& n : nodes_)
      if (!n.alive) revive(n.id);
    for (const Node& a : nodes_)
      for (const Node& b : nodes_)
        if (a.id < b.id && !net_.up(a.id, b.id)) join(a.id, b.id);
    if (prng_.chance(1, 2)) elect(prng_.between(1, 4), prng_.below(4));
    for (Consumer& c : consumers_)
      if (!std::exchange(c.consumes, true)) consume(*c.client, "q", "tag");
    run();
    pass(1'100);
    pass(1'100);
    pass(3'100);
    for (int round = 0; round < 2'000; ++round) {
      look();
      if (HasFatalFailure()) return;
      bool more = false;
      for (Consumer& c : consumers_)
        for (const std::uint64_t tag : std::exchange(c.unacked, {})) {
          ack(*c.client, tag, false);
          more = true;
        }
      run();
      if (!more && stats().ready + stats().unacked == 0) break;
    }
    look();
    EXPECT_EQ(stats().ready + stats().unacked, 0U);
    for (const Publisher& p : publishers_) {
      EXPECT_EQ(p.confirmed.size(), static_cast<std::size_t>(p.sent)) << "without an answer";
      for (const int number : p.confirmed)
        EXPECT_TRUE(came_.contains(p.name + std::to_string(number))) << p.name << number << " was confirmed and lost";
    }
    std::set<std::string> logged;
    for (const auto& [index, record] : queue_.committed()) {
      const auto kind = codec::kind_of(record);
      if (!kind || (*kind != codec::Kind::enqueue && *kind != codec::Kind::sequenced)) continue;
      std::string_view rest = std::string_view(record).substr(codec::decode_enqueue(record)->head_bytes);
      for (; !rest.empty(); rest.remove_prefix(MessageView(rest.data()).record_size()))
        EXPECT_TRUE(logged.insert(std::string(MessageView(rest.data()).body())).second) << "in the queue twice";
    }
  }

  Prng prng_{1};
  std::vector<Publisher> publishers_;
  std::vector<Consumer> consumers_;
  bool single_{false};
  std::set<std::string> came_, fresh_;
};

class Seeds : public GroupModelTest, public ::testing::WithParamInterface<std::uint64_t> {};

TEST_P(Seeds, ClientsSeeAPauseAndNothingElse) {
  prng_ = Prng(number_from_environment("WARREN_SEED", GetParam()));
  begin();
  for (int i = 0; i < 400 && !HasFatalFailure(); ++i) {
    step();
    if (prng_.chance(1, 3)) look();
    check();
  }
  if (!HasFatalFailure()) finish();
}

INSTANTIATE_TEST_SUITE_P(GroupModel, Seeds, ::testing::Range<std::uint64_t>(1, 201));

}  // namespace
}  // namespace warren::broker::test
