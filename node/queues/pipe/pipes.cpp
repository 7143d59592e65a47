#include "node/queues/pipe/pipes.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "cluster/metadata/catalogue.h"
#include "node/queues/pipe/backlog.h"
#include "node/queues/pipe/client_side.h"
#include "node/queues/pipe/deadline_question.h"
#include "node/queues/pipe/home_side.h"

namespace warren::broker::pipe {

namespace {
constexpr Millis kAskOwnEvery = 1'000;
}  // namespace

struct Pipes::Peer final : LinkUser {
  Peer(Pipes& pipes, MemberId id)
      : all(pipes),
        link(raft::NodeId(id), pipes.incarnation_, pipes.options_.link, pipes.transport_, *this),
        absent(pipes.host_, pipes.options_.absent_bytes),
        client(id, link, pipes.host_, pipes.options_, absent),
        home(id, link, pipes.host_, pipes.options_, pipes.ended_),
        id(id),
        since(pipes.host_.pipe_now()) {}

  void on_message(const LinkMessage& message) override {
    const std::string_view bytes = message.bytes;
    home.begin_message(message.records);
    BlockRef block = message.whole;  // holds what `in` reads, for the operations whose messages are kept with it
    const std::uint64_t session = link.session();
    In in(bytes);
    bool good = true;
    while (good && !in.at_end() && session == link.session()) {
      const auto op = static_cast<Op>(in.u8());
      // Published records get a block of their own, so the copy begins at the first other operation.
      const bool publishes = op == Op::block || op == Op::same_block || is_publish(op);
      if (!block && !publishes) {
        block = Block::copy_of(bytes.substr(in.offset()));
        in = In(block->bytes());
      }
      good = take(op, in, block) && in.ok();
    }
    if (session != link.session()) return;
    home.end_message();
    if (good) return;
    all.host_.pipe_log().error(LogArea::queue, "node {} sent an invalid message; the connection to its queues "
                               "starts again", all.host_.name_of(id));
    link.start_over(all.host_.pipe_now());
  }

  /// The operation was read to its end, so those behind it are still good.
  bool refuse(std::string_view operation) {
    home.note_refusal(operation);
    return true;
  }

  /// False when the bytes cannot be read as an operation.
  bool take(Op op, In& in, const BlockRef& block) {
    switch (op) {
      case Op::answered:
      case Op::refused:
      case Op::answer:
      case Op::deliver:
      case Op::deliver_kept:
      case Op::deliver_again:
      case Op::forget_kept:
      case Op::wants:
      case Op::notice:
      case Op::role:
      case Op::lost:
      case Op::leads:
      case Op::serves:
      case Op::fault:
      case Op::active:
      case Op::inactive:
      case Op::cancelled: return client.on_op(op, in, block);
      case Op::reply: {
        const std::string_view token = in.text();
        const std::string_view record = in.text();
        if (!in.ok()) return false;
        if (!MessageView::valid(record)) return refuse("an invalid direct reply");
        all.host_.deliver_reply(token, MessageView(record.data()), block);
        return true;
      }
      case Op::reply_known: {
        const std::uint64_t request = in.num();
        const std::string_view token = in.text();
        if (!in.ok()) return false;
        home.answer_known(request, all.host_.reply_known(token));
        return true;
      }
      case Op::own: {
        const std::uint64_t request = in.num();
        const std::string_view command = in.text();
        if (!in.ok()) return false;
        const auto taken = all.host_.on_own(id, command);
        lacks_own |= taken == PipeHost::OwnTaken::later;
        if (request != 0) home.answer_known(request, taken != PipeHost::OwnTaken::refused);
        return taken != PipeHost::OwnTaken::refused || refuse("an invalid change of a node-local queue");
      }
      case Op::own_wanted:
        (void)in.num(), (void)in.text();
        all.host_.own_wanted(id, false);
        return in.ok();
      case Op::memory: {
        (void)in.num();
        In number(in.text());
        const std::uint64_t room = number.num(kPlentyOfRoom);
        if (!number.ok()) return refuse("an invalid report of its memory");
        memory_room = room;
        return true;
      }
      case Op::usage: {
        (void)in.num();
        const std::string_view report = in.text();
        return in.ok() && (all.host_.on_usage(id, report) || refuse("an invalid report of its use of limits"));
      }
      case Op::alarms: {
        const std::string node(in.text());
        const std::uint64_t n = in.num(in.remaining());
        std::vector<std::string> resources;
        for (std::uint64_t i = 0; i < n; ++i) resources.emplace_back(in.text());
        if (!in.ok()) return false;
        if (!alarms_of.empty() && alarms_of != node) all.host_.node_alarms(alarms_of, {});
        alarms_of = node;
        all.host_.node_alarms(node, resources);
        return true;
      }
      default: return home.on_op(op, in);
    }
  }

  void on_loss(Loss loss) override {
    if (loss != Loss::node_down)
      all.host_.pipe_log().warning(LogArea::queue, "node {} {}", all.host_.name_of(id),
                                   loss == Loss::restarted ? "has been restarted" : "had considered this node down");
    home.on_loss(loss);
    client.on_loss(loss);
    all.host_.own_lost(id);
    if (!alarms_of.empty()) all.host_.node_alarms(alarms_of, {});
    alarms_of.clear();
    memory_room = told_room = kPlentyOfRoom;
    since = all.host_.pipe_now();
    // The queues hear of a restart in on_open(), when the new process can report its consumers.
    if (loss != Loss::restarted) all.host_.local_queues().on_session_changed(id);
  }

  void on_open() override {
    all.host_.local_queues().on_session_opened(id, link.peer_incarnation(), all.next_slot_ * kHoldersPerSession);
    home.on_open(all.next_slot_++);
    absent.on_session(link.peer_incarnation());
    client.on_open();
    client.tell_alarms(all.node_, all.alarms_);
    all.host_.own_wanted(id, true);
    all.host_.local_queues().on_session_changed(id);
  }

  /// The peer's answers to one slice bring about the turn for the next.
  void replay_some() {
    if (!absent.is_pending() || !link.agreed() || !client.reachable()) return;
    if (link.retained_bytes() < all.options_.link_window / 2) client.on_open();
    for (const metadata::QueueUid uid : absent.take_some_gaps()) tell_gap(uid);
  }

  void tell_gap(metadata::QueueUid uid) {
    const metadata::ChangeClientState notice{.vhost = "", .expect = {{kGapNotice, uid}}};
    client.tell(Op::own, metadata::encode_command(notice), [this, uid](bool told) {
      if (!told) absent.note_gap(uid);
    });
  }

  void tell_memory_room() {
    if (told_room == all.memory_room_ || !link.open() || !client.reachable()) return;
    told_room = all.memory_room_;
    std::string number;
    Out(number).num(told_room);
    client.tell(Op::memory, number, {});
  }

  Pipes& all;
  Link link;
  Backlog absent;
  ClientSide client;
  HomeSide home;
  MemberId id;
  Millis since;       ///< this node does not hear the peer, or has never heard it
  bool up{false};
  std::string alarms_of;
  bool lacks_own{false};  ///< of its own queues some could not be taken
  Millis own_asked{0};
  std::uint64_t memory_room{kPlentyOfRoom};  ///< as the peer has told
  std::uint64_t told_room{kPlentyOfRoom};    ///< as this node has told the peer
};

// ---- Pipes --------------------------------------------------------------------------------------------

Pipes::Pipes(PipeHost& host, PipeOptions options) : host_(host), options_(options) {}

Pipes::~Pipes() = default;

void Pipes::start(std::uint64_t incarnation, replica::Transport& transport) {
  incarnation_ = incarnation;
  transport_ = &transport;
  for (auto& [id, peer] : peers_) {
    peer->link.set_incarnation(incarnation);
    if (peer->up) on_peer_up(id);
  }
}

Pipes::Peer& Pipes::peer(MemberId id) {
  auto& slot = peers_[id];
  if (!slot) slot = std::make_unique<Peer>(*this, id);
  return *slot;
}

void Pipes::on_frame(MemberId id, std::string_view bytes) {
  if (transport_ == nullptr) return;
  host_.local_queues().note_running();
  peer(id).link.on_frame(bytes, host_.pipe_now());
  host_.want_pipe_turn();
}

void Pipes::on_peer_up(MemberId id) {
  Peer& p = peer(id);
  p.up = true;
  p.link.on_up(host_.pipe_now());
  host_.want_pipe_turn();
}

void Pipes::on_peer_down(MemberId id) {
  Peer& p = peer(id);
  p.up = false;
  p.since = host_.pipe_now();
  p.link.on_down();
}

void Pipes::on_node_down(MemberId id, bool process_ended) {
  process_ended ? peer(id).absent.on_peer_ended() : peer(id).absent.revoke_end();
  peer(id).link.on_node_down();
  process_ended ? host_.local_queues().on_process_ended(id) : host_.local_queues().revoke_end(id);
  host_.want_pipe_turn();
}

void Pipes::tick() {
  host_.local_queues().note_running();
  const Millis now = host_.pipe_now();
  own_told_.give_up(now, [this](MemberId id) { return host_.cluster().suspects(id); });
  for (auto& [id, p] : peers_) {
    const Millis patience = p->link.open() ? options_.stream_lost_ms : options_.first_contact_ms;
    const bool silent = !p->up || !p->link.open();
    if (silent && p->client.reachable() && now - p->since >= patience) p->link.on_node_down();
    if (p->lacks_own && now - p->own_asked >= kAskOwnEvery) {
      p->lacks_own = false;
      p->own_asked = now;
      p->client.tell(Op::own_wanted, "", {});
    }
    p->tell_memory_room();
    p->client.tell_delivery_limits();
    p->replay_some();
    p->home.tick(now);
    p->home.end_turn();
    p->link.tick(now);
  }
}

std::shared_ptr<RemoteQueue> Pipes::remote(const metadata::SharedQueueDef& def) { return remote(def, def->home); }

std::shared_ptr<RemoteQueue> Pipes::remote(const metadata::SharedQueueDef& def, MemberId leader) {
  return std::make_shared<RemoteQueue>(def, peer(leader).client, peer(leader).absent);
}

bool Pipes::answers(MemberId peer) const {
  const auto found = peers_.find(peer);
  return found != peers_.end() && found->second->up && found->second->link.agreed();
}

bool Pipes::greeted() const {
  return std::ranges::all_of(peers_, [](const auto& peer) { return !peer.second->up || peer.second->link.agreed(); });
}

std::vector<MemberId> Pipes::heard() const {
  std::vector<MemberId> out;
  for (const auto& [id, p] : peers_)
    if (p->up && p->link.open()) out.push_back(id);
  return out;
}

void Pipes::tell_leads(metadata::QueueUid uid, std::uint64_t term, std::optional<MemberId> member) {
  const auto tell = [uid, term](Peer& p) {
    if (p.link.open()) p.home.tell_leads(uid, term);  // the others are told when they open
  };
  if (member) return tell(peer(*member));
  for (auto& [id, p] : peers_) tell(*p);
}

void Pipes::attach(MemberId leader, metadata::QueueUid uid, std::uint64_t term, const Attachment& attachment) {
  peer(leader).client.attach(uid, term, attachment);
}

void Pipes::tell_serves(MemberId member, metadata::QueueUid uid, std::uint64_t term) {
  if (Peer& p = peer(member); p.link.open()) p.home.tell_serves(uid, term);
}

void FaultNotices::tell(metadata::QueueUid uid, const FaultNotice& notice, std::optional<MemberId> member) {
  for (auto& [id, p] : pipes_.peers_)
    if (member.value_or(id) == id && reach(id)) p->home.tell_fault(uid, notice);
}

bool FaultNotices::reach(MemberId member) const {
  const auto found = pipes_.peers_.find(member);
  return found != pipes_.peers_.end() && found->second->link.open();
}

void Pipes::ask_who_leads(metadata::QueueUid uid) {
  for (auto& [id, p] : peers_) p->client.ask_who_leads(uid);
}

void Pipes::queue_appeared(metadata::QueueUid uid) {
  for (auto& [id, p] : peers_) p->home.queue_appeared(uid);
}

void Pipes::queue_deleted(const metadata::QueueDef& def, bool was_here) {
  if (was_here && lifespan_of(def) == Lifespan::subscription) ended_.add(def.uid);
  for (auto& [id, p] : peers_) p->home.queue_deleted(def.uid);
}

bool Pipes::end_queue(MemberId home, metadata::QueueUid uid, DeleteIf condition,
                      std::function<void(const QueueDeletion&)> done) {
  Peer& at = peer(home);
  const Question question = !condition.any()    ? Question::end
                            : !condition.empty  ? Question::end_unused
                            : !condition.unused ? Question::end_empty
                                                : Question::end_unused_empty;
  if (!at.link.open()) return false;
  const PendingRequest request(RequestKind::queue_deletion, condition.requester);
  DeadlineQuestion(at.client, uid, question, request).send([done = std::move(done)](QueueError refused, In& in, const BlockRef&) {
    QueueDeletion end{refused, {}, 0};
    if (refused == QueueError::none) {
      end.messages = in.num();
      if (const std::string_view why = in.text(); !why.empty()) end.result = make_error(Errc::timeout, std::string(why));
    }
    done(end);
  });
  return true;
}

void DebtQuestions::ask(MemberId member, std::string_view removal, std::function<void(std::optional<std::uint64_t>)> done) {
  ClientSide& side = pipes_.peer(member).client;
  if (!side.reachable() || !side.link().open()) return done(std::nullopt);
  const std::uint64_t id = side.request(0, 0, [done = std::move(done)](QueueError error, In& in, const BlockRef&) {
    done(error == QueueError::none ? std::optional(in.num()) : std::nullopt);
  });
  Out out = side.op(Op::debts);
  out.num(id);
  out.text(removal);
}

bool Pipes::reply(MemberId member, std::string_view token, MessageView message) {
  const auto found = peers_.find(member);
  if (found == peers_.end() || !found->second->client.reachable()) return false;
  found->second->client.reply(token, message);
  return true;
}

void Pipes::ask_reply(MemberId member, std::string_view token, std::function<void(bool)> done) {
  const auto found = peers_.find(member);
  if (found == peers_.end()) return done(false);
  found->second->client.tell(Op::reply_known, token, std::move(done));
}

void Pipes::tell_own(std::string_view command, bool strict, std::function<void(bool)> done) {
  constexpr MemberId kSelf = 0;  // until all have been told
  std::vector<MemberId> awaited{kSelf};
  for (const auto& [id, p] : peers_)
    if (strict || !host_.cluster().suspects(id)) awaited.push_back(id);
  const std::uint64_t number = own_told_.begin(std::move(awaited), strict, host_.pipe_now(), std::move(done));
  for (auto& [id, p] : peers_)
    p->client.tell(Op::own, command, [this, number, id = id](bool) { own_told_.heard(number, id); });
  own_told_.heard(number, kSelf);
}

void Pipes::tell_own_to(MemberId member, std::string_view command, std::function<void(bool)> done) {
  peer(member).client.tell(Op::own, command, std::move(done));
}

void Pipes::ask_own(MemberId member) { peer(member).lacks_own = true; }

void Pipes::ask_own() {
  for (auto& [id, p] : peers_) p->client.tell(Op::own_wanted, "", {});
}

void Pipes::set_alarms(const std::string& node, std::vector<std::string> resources) {
  node_ = node;
  if (resources == alarms_) return;
  alarms_ = std::move(resources);
  for (auto& [id, p] : peers_) p->client.tell_alarms(node_, alarms_);
}

bool Pipes::tell_usage(MemberId member, std::string_view report) {
  Peer& to = peer(member);
  if (!to.link.open() || !to.client.reachable()) return false;
  to.client.tell(Op::usage, report, {});
  return true;
}

/// The peers are told with the next tick.
void Pipes::set_memory_room(std::uint64_t bytes) {
  constexpr std::uint64_t kStep = 1 << 20, kEnough = std::uint64_t{2} << 30;
  memory_room_ = bytes >= kEnough ? kPlentyOfRoom : std::bit_floor(bytes / kStep) * kStep;
}

std::uint64_t Pipes::least_memory_room() const {
  std::uint64_t least = kPlentyOfRoom;
  for (const auto& [id, p] : peers_) least = std::min(least, p->memory_room);
  return least;
}

void Pipes::pump() {
  for (auto& [id, p] : peers_) p->replay_some();
}

void Pipes::flush() {
  const Millis now = host_.pipe_now();
  for (auto& [id, p] : peers_) {
    p->home.end_turn();
    p->client.tell_delivery_limits();
    p->link.flush(now);
  }
}

std::size_t Pipes::remote_consumers() const {
  std::size_t count = 0;
  for (const auto& [id, p] : peers_) count += p->client.consumers();
  return count;
}

std::size_t Pipes::unanswered_bytes(std::optional<MemberId> peer) const {
  std::size_t bytes = 0;
  for (const auto& [id, p] : peers_)
    if (!peer || id == *peer) bytes += p->client.unanswered_bytes();
  return bytes;
}

}  // namespace warren::broker::pipe
