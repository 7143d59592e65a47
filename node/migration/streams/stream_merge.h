#pragma once
// Decides which messages go to the old stream, and turns that stream's chunks into steps for the
// stream of this cluster. It recognises the *echo* of each message that it has sent. Pure.

#include <deque>
#include <string>
#include <vector>

#include "node/migration/streams/early_echoes.h"
#include "node/migration/streams/old_stream.h"
#include "node/migration/streams/outgoing.h"

namespace warren::migration {

class StreamMerge {
 public:
  /// `reference` names the migration's publisher on the old stream. `spent_ids` outlives this
  /// object, and has the ids that the old stream had when an echo failed to come. `echoes`
  /// outlives it too.
  StreamMerge(std::string stream, std::string reference, StreamDialect dialect,
              NamedNumbers& spent_ids, EchoNotes& echoes);

  /// Takes the answer to the last request.
  void on_answer(broker::FollowAnswer answer);
  /// The steps since the last answer. With `sends`, it asks for more outgoing messages if needed.
  broker::FollowRequest take_request(bool sends);
  /// The stream as it is after those steps.
  const broker::FollowAnswer& stream() const { return stream_; }
  void add_step(broker::FollowStep step, std::string records = {});

  /// Adds the publishers whose ids tell which outgoing messages the old stream has.
  void add_references(NamedNumbers& publishers) const;
  /// Requires: the ids were queried after the chunks that are added next had been read.
  void note_ids(const NamedNumbers& publishers);
  /// Whether the chunk shows that the old stream has other messages than before at its offsets.
  bool contradicts(const OldChunk& chunk) const;
  void add_chunk(const OldChunk& chunk);

  bool awaits_echo() const { return !outgoing_.empty() && is_sent(outgoing_.front()); }
  /// Whether a successor without the EchoNotes would send messages again whose echo has come.
  bool has_early_echoes() const { return !early_.empty(); }
  /// The messages to send when the next request is answered. They point into this object.
  std::vector<Publication> offer() { return make_batch(false); }
  /// The same for messages whose echo has not come. The old stream's present ids count as spent
  /// from now on, so later messages with such ids are offered without a wait.
  std::vector<Publication> offer_again();

 private:
  /// Adjacent messages of one chunk that make one step.
  struct Run {
    enum class Kind : std::uint8_t { entries, records, own } kind{Kind::entries};
    broker::FollowStep step{};
    std::string data{};
    std::uint16_t entries{0};
    std::uint64_t passed{0};  ///< the outgoing messages before an early echo
  };

  Publication first_publication(const Outgoing& message) const;
  bool has_spent_id(const Outgoing& message) const;
  bool is_sent(const Outgoing& message) const;
  bool is_echo(std::string_view data) const;
  const Outgoing* find_early_echo(std::string_view data);
  void settle_early_echoes();
  void add_message(Run& run, std::string_view data, const broker::FollowStep& place);
  void end_run(Run& run);
  std::vector<Publication> make_batch(bool only_spent);
  void keep_without_echo(const Outgoing& message);

  const std::string name_, reference_, second_reference_;
  const StreamDialect dialect_;
  broker::FollowAnswer stream_;
  broker::FollowRequest request_;
  bool has_asked_{false};
  std::deque<Outgoing> outgoing_;
  NamedNumbers ids_;
  NamedNumbers& spent_ids_;
  EarlyEchoes early_;
};

}  // namespace warren::migration
