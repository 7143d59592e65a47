// The entries of many queues share the messages of one publish, and a copy reads them in any form.
#include <string>
#include <vector>

#include "node/queues/queue/large_records.h"
#include "node/queues/queue/queue_machine.h"
#include "tests/node/queues/queue/copy_owner.h"
#include "tests/node/queues/queue/queue_fixture.h"

namespace warren::broker::test {
namespace {

class SharedTailsTest : public QueueTest {
 protected:
  BlockRef block_of_two_messages() {
    std::vector<RecordRef> refs;
    const std::vector<Message> messages(2, Message{std::string(3'000, 'm')});
    return Block::copy_of(make_batch(publisher_, messages, 0, 0, refs)->block->bytes(),
                          kEntryFront);
  }
};

TEST_F(SharedTailsTest, EntriesOfAllQueuesPointIntoTheBlockAndKeepIt) {
  BlockRef block = block_of_two_messages();
  const std::string messages(block->bytes());
  const void* const at = block->data();
  const raft::Slice first = entries_of("first ", block->bytes(), block).at(0);
  const raft::Slice second = entries_of("second ", block->bytes(), block).at(0);
  block.reset();
  EXPECT_EQ(static_cast<const void*>(first.tail.data()), at);
  EXPECT_EQ(static_cast<const void*>(second.tail.data()), at);
  EXPECT_EQ(first.joined().bytes, "first " + messages);
  EXPECT_EQ(second.joined().bytes, "second " + messages);
}

TEST_F(SharedTailsTest, CopyHasTheSameStateWhereverTheEntryIsDivided) {
  const std::string head = codec::encode_enqueue(1, 2, 0);
  const raft::Slice whole = raft::Slice::of(head + std::string(block_of_two_messages()->bytes()));
  ReadingOwner owner;
  QueueMachine expected(7, options_, budget_, owner);
  expected.apply({1, 1, whole});
  ASSERT_EQ(expected.live(), std::vector<raft::Index>{1});
  for (std::size_t cut = 0; cut < head.size() + 40; ++cut) {
    QueueMachine machine(7, options_, budget_, owner);
    machine.apply({1, 1, {whole.owner, whole.bytes.substr(0, cut), whole.bytes.substr(cut)}});
    EXPECT_EQ(machine.all_rows(), expected.all_rows()) << cut;
  }
}

}  // namespace
}  // namespace warren::broker::test
