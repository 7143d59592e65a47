#include "node/broker/memory/transaction_room.h"

#include <fmt/format.h>

#include <vector>

#include "node/broker/broker.h"

namespace warren::broker {

namespace {

MemoryAccount& transactions_account(const Client& client) {
  return client.broker().memory().account(MemoryUse::transactions);
}

Client& largest_transactions(Client& asker) {
  Client* largest = &asker;
  for (const auto& [id, client] : asker.broker().sessions())
    if (!client->over() && client->memory.transactions.bytes > largest->memory.transactions.bytes)
      largest = client;
  return *largest;
}

std::string too_large_text(const Client& client) {
  return fmt::format(
      "transaction too large: it holds {} bytes, and the node has {} bytes for all transactions",
      client.memory.transactions.bytes, transactions_account(client).share());
}

}  // namespace

/// A transaction may be as large as its one message, unless others are in the way.
Result<void> TransactionCharge::add(std::uint64_t bytes) {
  MemoryAccount& account = transactions_account(client_);
  if (bytes > account.room() && account.used() != 0) {
    Client& largest = largest_transactions(client_);
    if (largest.memory.transactions.bytes <= client_.memory.transactions.bytes + bytes)
      return make_error(Errc::exhausted, too_large_text(client_));
    largest.close(CloseReason::out_of_memory, too_large_text(largest));
  }
  if (!client_.broker().alarms().any()) client_.memory.transactions.has_published_in_alarm = false;
  account.add(bytes);
  bytes_ += bytes;
  client_.memory.transactions.bytes += bytes;
  client_.memory.transactions.grown_ms = client_.broker().env().running_ms();
  return {};
}

void TransactionCharge::release(std::uint64_t bytes) {
  if (bytes == 0) return;
  transactions_account(client_).subtract(bytes);
  bytes_ -= bytes;
  client_.memory.transactions.bytes -= bytes;
}

void review_transactions(Broker& broker) {
  constexpr Millis kIdleMs = 20'000;
  constexpr std::uint64_t kHarmlessBytes = 4 << 10;
  std::vector<Client*> holders;
  for (const auto& [id, client] : broker.sessions())
    if (client->memory.transactions.bytes > kHarmlessBytes && !client->over())
      holders.push_back(client);
  for (Client* client : holders) {
    ClientMemory::Transactions& open = client->memory.transactions;
    // A client is not idle while it waits for a queue, a quota or memory.
    if (client->activity().is_input_paused && wait_reason_of(*client) != WaitReason::alarm)
      open.grown_ms = broker.env().running_ms();
    if (broker.env().running_ms() - open.grown_ms < kIdleMs)
      client->gate_changed();
    else
      client->close(
          CloseReason::out_of_memory,
          fmt::format("an idle transaction of {} bytes sustains the memory alarm", open.bytes));
  }
}

}  // namespace warren::broker
