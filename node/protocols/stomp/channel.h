#pragma once
// The parts of a STOMP session that exist once it has entered a virtual host. Listings show them as
// the connection's only channel.

#include "node/protocols/stomp/sender.h"
#include "node/protocols/stomp/transactions.h"

namespace warren::stomp {

/// Owner: the session.
struct Channel {
  static constexpr std::uint16_t kNumber = 1;

  Channel(broker::ClientSession& session, Connection& connection)
      : caller(session, kNumber),
        queues(connection, caller),
        consumers(connection, caller, queues),
        receipts(connection, caller),
        sender(connection, caller, queues, consumers, receipts),
        transactions(session) {}

  broker::ChannelInfo info() const {
    broker::ChannelInfo info;
    consumers.subscriptions().describe(info);
    info.number = kNumber;
    info.counts = caller.counts();
    info.confirm = true;
    info.unconfirmed = receipts.unconfirmed();
    info.batches = receipts.batches();
    info.batch_bytes = sender.writer().batch_bytes();
    info.transactional = transactions.any();
    info.uncommitted = transactions.count(true);
    info.acks_uncommitted = transactions.count(false);
    return info;
  }

  broker::Caller caller;
  DestinationQueues queues;
  Consumers consumers;
  Receipts receipts;
  Sender sender;
  Transactions transactions;
};

}  // namespace warren::stomp
