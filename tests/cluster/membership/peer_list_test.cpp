#include "cluster/membership/peer_list.h"

#include <gtest/gtest.h>

namespace warren::membership {
namespace {

using ListedPeers = std::vector<std::string>;

TEST(PeerListTest, HostsAreNamedLikeThisNodeAndTheOrderDoesNotMatter) {
  EXPECT_EQ(*peers_in_list("c.example\tb\r\n\nhare@a rabbit@b\n", "rabbit@b"),
            (ListedPeers{"hare@a", "rabbit@b", "rabbit@c"}));
  EXPECT_EQ(*peers_in_list("10.0.0.2 10.0.0.1", "rabbit@10.0.0.2"),
            (ListedPeers{"rabbit@10.0.0.1", "rabbit@10.0.0.2"}));
  EXPECT_EQ(*peers_in_list("\n", "rabbit@b"), ListedPeers{});
}

TEST(PeerListTest, OneWrongWordSpoilsTheList) {
  for (const std::string word : {"[\"a\"]", "a,b", "@a", "a@", "a@b@c", "\x1b[31m"})
    EXPECT_FALSE(peers_in_list("rabbit@a " + word, "rabbit@a")) << word;
  EXPECT_FALSE(peers_in_list(std::string(256, 'a'), "rabbit@a"));
  std::string crowd;
  for (int n = 0; n <= 1'000; ++n) crowd += " h" + std::to_string(n);
  EXPECT_FALSE(peers_in_list(crowd, "rabbit@a"));
}

}  // namespace
}  // namespace warren::membership
