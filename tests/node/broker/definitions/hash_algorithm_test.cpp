// A hash exchange keeps its algorithm and the order of its bindings through exports and imports.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "cluster/metadata/equivalence.h"
#include "node/broker/definitions/definitions.h"

namespace warren::broker {
namespace {

using metadata::HashAlgorithm;
using testing::HasSubstr;

class HashAlgorithmTest : public testing::Test {
 protected:
  /// Imports into an empty cluster, through the stored form of each command. Returns the refusal.
  std::string import_anew(const std::string& document) {
    catalogue_ = metadata::Catalogue();
    metadata::PutVhost vhost;
    vhost.def.name = "/";
    EXPECT_TRUE(catalogue_.apply(vhost));
    metadata::PutCluster cluster;
    cluster.def = {std::string(16, 'c'), "rabbit@a", {"hash_inputs"}};
    if (has_flag_) EXPECT_TRUE(catalogue_.apply(cluster));
    const auto commands = import_definitions(document, catalogue_, options_);
    if (!commands) return commands.error().text;
    for (const metadata::Command& command : *commands)
      EXPECT_TRUE(catalogue_.apply(*metadata::decode_command(metadata::encode_command(command))));
    return "";
  }
  /// A document with the exchange `ring`, which is bound to the queues c, a and b in this order.
  static std::string ring_document(const std::string& head, const std::string& fields = "",
                                   const std::string& vhost = R"("vhost": "/",)") {
    std::string queues, bindings;
    for (const char* name : {"c", "a", "b"}) {
      const std::string start = (queues.empty() ? "{" : ",{") + vhost;
      queues += start + R"("name": ")" + name + "\"}";
      bindings +=
          start + R"("source": "ring", "routing_key": "1", "destination": ")" + name + "\"}";
    }
    return "{" + head + R"("exchanges": [{)" + vhost + fields +
           R"("name": "ring", "type": "x-consistent-hash"}], "queues": [)" + queues +
           R"(], "bindings": [)" + bindings + "]}";
  }
  const metadata::ExchangeDef& ring() const { return *catalogue_.find_exchange("/", "ring"); }
  std::string ring_order() const {
    auto bindings = catalogue_.bindings_from("/", "ring");
    std::ranges::stable_sort(bindings, {}, &metadata::BindingDef::rank);
    std::string order;
    for (const metadata::BindingDef& binding : bindings) order += binding.destination;
    return order;
  }
  static metadata::BindingDef ring_binding(const char* queue) {
    return {"/", "ring", queue, true, "1", {}};
  }

  metadata::Catalogue catalogue_;
  ImportOptions options_;
  bool has_flag_{true};
};

TEST_F(HashAlgorithmTest, TheOrderOfBindingsSurvivesAnExport) {
  options_.left_out = std::make_shared<std::vector<std::string>>();
  ASSERT_EQ(import_anew(ring_document(R"("rabbit_version": "3.13.7",)")), "");
  EXPECT_THAT(*options_.left_out, testing::ElementsAre(HasSubstr("does not export that order")));
  EXPECT_EQ(ring_order(), "cab");
  ASSERT_TRUE(catalogue_.apply(metadata::Bind{ring_binding("c")}));
  ASSERT_TRUE(catalogue_.apply(metadata::Unbind{ring_binding("a")}));
  ASSERT_TRUE(catalogue_.apply(metadata::Bind{ring_binding("a")}));
  EXPECT_EQ(ring_order(), "cba");
  ASSERT_EQ(import_anew(export_definitions(catalogue_, {})), "");
  options_.vhost = "/";
  ASSERT_EQ(import_anew(export_definitions(catalogue_, {}, "/")), "");
  EXPECT_EQ(ring().hash_algorithm, HashAlgorithm::rabbitmq);
  EXPECT_EQ(ring_order(), "cba");
}

TEST_F(HashAlgorithmTest, AnImportedBindingTakesItsFormerPlaceIfThatIsFree) {
  ASSERT_EQ(import_anew(ring_document("")), "");
  const std::string exported = export_definitions(catalogue_, {});
  const auto import_again = [&] {
    const auto commands = import_definitions(exported, catalogue_, options_);
    for (const metadata::Command& command : *commands) EXPECT_TRUE(catalogue_.apply(command));
    return ring_order();
  };
  ASSERT_TRUE(catalogue_.apply(metadata::DeleteQueue{"/", "c"}));
  EXPECT_EQ(import_again(), "cab");
  for (const char* queue : {"a", "b"})
    ASSERT_TRUE(catalogue_.apply(metadata::Unbind{ring_binding(queue)}));
  ASSERT_TRUE(catalogue_.apply(metadata::Bind{ring_binding("b")}));
  EXPECT_EQ(import_again(), "cba");
}

TEST_F(HashAlgorithmTest, AnExchangeOfAnEarlierReleaseKeepsItsAlgorithm) {
  options_.left_out = std::make_shared<std::vector<std::string>>();
  ASSERT_EQ(import_anew(ring_document(R"("product_name": "Warren",)")), "");
  EXPECT_THAT(*options_.left_out, testing::ElementsAre(HasSubstr("before 0.8.0")));
  ASSERT_EQ(import_anew(export_definitions(catalogue_, {})), "");
  EXPECT_EQ(ring().hash_algorithm, HashAlgorithm::warren);
  options_.vhost = "/";
  ASSERT_EQ(import_anew(ring_document(R"("rabbit_version": "3.10.8",)", "", "")), "");
  EXPECT_EQ(ring().hash_algorithm, HashAlgorithm::warren);
  ASSERT_EQ(import_anew(ring_document(R"("rabbit_version": "3.13.7",)", "", "")), "");
  EXPECT_EQ(ring().hash_algorithm, HashAlgorithm::rabbitmq);
}

TEST_F(HashAlgorithmTest, AHashedHeaderKeepsTheAlgorithmOfItsSource) {
  const std::string header = R"("arguments": {"hash-header": "h"},)";
  ASSERT_EQ(import_anew(ring_document(R"("rabbit_version": "3.13.0",)", header)), "");
  EXPECT_EQ(ring().hash_algorithm, HashAlgorithm::rabbitmq);
  const std::string earlier = ring_document(R"("rabbit_version": "3.12.14",)", header);
  ASSERT_EQ(import_anew(earlier), "");
  const std::string exported = export_definitions(catalogue_, {});
  ASSERT_EQ(import_anew(exported), "");
  EXPECT_EQ(ring().hash_algorithm, HashAlgorithm::rabbitmq_3_10);
  EXPECT_EQ(ring_order(), "cab");

  has_flag_ = false;
  EXPECT_THAT(import_anew(exported), HasSubstr("needs the feature flag hash_inputs"));
  options_.left_out = std::make_shared<std::vector<std::string>>();
  ASSERT_EQ(import_anew(earlier), "");
  EXPECT_THAT(*options_.left_out, testing::ElementsAre(HasSubstr("header to other queues")));
}

TEST_F(HashAlgorithmTest, OnlyANewExchangeHashesNativeIds) {
  const std::string id =
      R"("hash_algorithm": "rabbitmq", "arguments": {"hash-property": "message_id"},)";
  for (const bool is_new : {true, false}) {
    ASSERT_EQ(import_anew(ring_document(is_new ? "" : R"("product_name": "Warren",)", id)), "");
    ASSERT_EQ(import_anew(export_definitions(catalogue_, {})), "");
    EXPECT_EQ(ring().hashes_native_ids, is_new);
  }
  has_flag_ = false;
  ASSERT_EQ(import_anew(ring_document("", id)), "");
  EXPECT_FALSE(ring().hashes_native_ids);
}

TEST_F(HashAlgorithmTest, TheArgumentChoosesAndMustMatchInALaterDeclaration) {
  const auto asking = [](const std::string& name) {
    return ring_document("", R"("arguments": {"x-hash-algorithm": ")" + name + "\"},");
  };
  EXPECT_THAT(import_anew(asking("jump")), HasSubstr("rabbitmq or warren"));
  ASSERT_EQ(import_anew(asking("warren")), "");
  EXPECT_EQ(ring().hash_algorithm, HashAlgorithm::warren);
  metadata::ExchangeDef again = ring();
  again.arguments = {};
  EXPECT_FALSE(find_inequivalence(ring(), again));
  again.arguments.set("x-hash-algorithm", "rabbitmq");
  EXPECT_THAT(find_inequivalence(ring(), again).value_or(""), HasSubstr("x-hash-algorithm"));
}

}  // namespace
}  // namespace warren::broker
