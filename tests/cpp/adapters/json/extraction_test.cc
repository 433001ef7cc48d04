// The entries of a value are a stored format: these results must never change.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "dynakv/adapters/json/json_parser.h"
#include "dynakv/domain/index/index_entries.h"
#include "dynakv/domain/object/object_format.h"

namespace dynakv {
namespace {

using Terms = std::vector<Bytes>;

/// The entries of an object with these siblings, without the key.
Terms extracted(BytesView index, const std::vector<Bytes>& values) {
  IndexExtractor extractor(parse_json);
  extractor.add(parse_index(index).value());
  Object object;
  std::uint64_t actor = 10;
  for (const Bytes& value : values) object.put({}, {ActorId{++actor}, 1}, {value});
  Terms terms = extractor.entries_of("k", encode_object(object)).value().front();
  for (Bytes& term : terms) term.resize(term.size() - 2);
  return terms;
}

Terms of_field(const Bytes& json, BytesView index = "a") {
  return extracted(index, {R"({"a":)" + json + "}"});
}

TEST(Extraction, GivesEachScalarItsTerm) {
  const std::vector<std::pair<Bytes, Bytes>> golden{
      {"null", "\020"},
      {"false", " "},
      {"true", "!"},
      {"0", "1"},
      {"-0.0e5", "1"},
      {"12.50", "2A\001\003125\001"},
      {"1250e-2", "2A\001\003125\001"},
      {"-0.025", "0A\001\00274\177"},
      {"18446744073709551617", "2A\001\02518446744073709551617\001"},
      {R"("")", "P\001"},
      {R"("a\u0000\u0002\n\u00e9")", "Pa\002\002\002\004\n\303\251\001"},
      {"\"\377\"", "P\377\001"},
      {R"("\ud83dx")", "P\357\277\275x\001"},
      {R"("\ude00")", "P\355\270\200\001"}};
  for (const auto& [json, term] : golden) EXPECT_EQ(of_field(json), Terms{term}) << json;
  EXPECT_EQ(of_field(R"("+012.5")", "a:decimal"), of_field("12.5"));
  EXPECT_EQ(of_field(R"("NaN")", "a:decimal"), of_field(R"("NaN")"));
}

TEST(Extraction, ReadsTheSpellingsOfATime) {
  const auto time = [](const Bytes& text) { return of_field('"' + text + '"', "a:time"); };
  EXPECT_EQ(time("1970-01-01"), Terms{"@062198755200\001"});
  EXPECT_EQ(time("1970-01-01T00:00:01.250Z"), Terms{"@06219875520125\001"});
  for (const char* same :
       {"1970-01-01 00:00", "1970-01-01t01:00:00,0+01", "1969-12-31T23:30-0030",
        "1970-01-01T00:00:30+00:00:30", "19700101", "19700101T000000Z", "1970-01-01T00"}) {
    EXPECT_EQ(time(same), time("1970-01-01")) << same;
  }
  for (const Bytes other : {"1970-02-30", "1970-1-1", "1970-01-01T24:00", "1970-W01-4", "1970-01",
                            "1970-01-01T00:00+1", "1970-01-01T00:00:00.", "1970-01-01T00:"}) {
    EXPECT_EQ(time(other), Terms{"P" + other + "\001"});
  }
}

TEST(Extraction, FindsNoTermInWhatIsNoJsonObject) {
  for (const Bytes& value : std::vector<Bytes>{
           "", "1", R"([{"a":1}])", R"({"a":1)", R"({"a":1}x)", R"({"a":1,})", R"({"a":01})",
           R"({"a":1,"b":Inf})", R"({"a":1,"b":NaN.5})", R"({"a":1,"b":-NaN})", R"({a:1})",
           R"({"a":1,"b":"\x"})", "{\"a\":1,\"b\":\"\n\"}", R"({"a":1}/**/)", R"({"a":1,"b":1.})",
           R"({"a":1})" + Bytes(1, '\0')}) {
    EXPECT_EQ(extracted("a", {value}), Terms{}) << value;
  }
}

TEST(Extraction, KeepsARecordWhoseOtherFieldsAreOdd) {
  const auto nested = [](std::size_t depth) { return Bytes(depth, '[') + Bytes(depth, ']'); };
  for (const Bytes& odd : std::vector<Bytes>{"NaN", "-Infinity", "[1e999,-1E+400]", Bytes(700, '9'),
                                             R"(["\ud83d","\ud83d\u0041"])", "1e-9999999999999",
                                             nested(kJsonDepthMax - 1)}) {
    EXPECT_EQ(extracted("a", {R"({"b":)" + odd + R"(,"a":true})"}), Terms{"!"}) << odd;
  }
  Bytes many;
  for (int i = 0; i < 20'000; ++i) many += R"(1e999,"\\\ud83d\"1e999",)";
  EXPECT_EQ(extracted("a", {R"({"b":[)" + many + R"(0],"a":[1e308,"\ud83d\ude00 1e999"]})"}),
            of_field(R"([1e308,"\ud83d\ude00 1e999"])"));
  EXPECT_EQ(extracted("a", {"\357\273\277 {\"a\" : true}\r\n"}), Terms{"!"});
  EXPECT_EQ(extracted("a", {R"({"b":)" + nested(kJsonDepthMax) + R"(,"a":true})"}), Terms{});
  EXPECT_EQ(of_field(R"([NaN,Infinity,1e999,{},[true]])"), Terms{});
}

TEST(Extraction, FollowsArraysAlternativesAndTheLastOfEqualNames) {
  EXPECT_EQ(of_field(R"([{"b":[true,null]},{"c":false},{"d":0},1,[{"b":0}]])", "a.b|c"),
            (Terms{"\020", " ", "!"}));
  EXPECT_EQ(of_field(R"([{"b":true},{"b":0,"b":false},{"b":0,"b":{}}])", "a.b"), (Terms{" ", "!"}));
  EXPECT_EQ(extracted("a,b", {R"({"a":[false,true],"b":[0,null]})"}),
            (Terms{" \020", " 1", "!\020", "!1"}));
  EXPECT_EQ(extracted("a|b", {R"({"a":0,"a":true,"b":null})"}), (Terms{"\020", "!"}));
  EXPECT_EQ(extracted("a,b", {R"({"a":true})"}), Terms{"!\002"});
  EXPECT_EQ(extracted("a,b", {R"({"b":true})"}), Terms{});
  EXPECT_EQ(extracted("a,b", {R"({"a":true,"b":0})", R"({"a":false,"b":null})"}),
            (Terms{" \020", " 1", "!\020", "!1"}));
}

TEST(Extraction, CutsLongTermsAndGivesAnOversizeValueOneEntry) {
  EXPECT_EQ(of_field('"' + Bytes(254, 'x') + '"'), Terms{"P" + Bytes(254, 'x') + "\001"});
  EXPECT_EQ(of_field('"' + Bytes(300, 'x') + '"'), Terms{"P" + Bytes(255, 'x')});
  const auto array_of = [](std::size_t count, bool are_equal) {
    Bytes json = "[";
    for (std::size_t i = 0; i < count; ++i) {
      json += '"' + std::to_string(100'000'000'000 + (are_equal ? 0 : i)) + "\",";
    }
    json.back() = ']';
    return json;
  };
  const std::size_t fitting = kEntriesBytesMax / 16;
  EXPECT_EQ(of_field(array_of(fitting, false)).size(), fitting);
  EXPECT_EQ(of_field(array_of(fitting + 1, false)), Terms{""});
  EXPECT_EQ(of_field(array_of(kFieldTermsMax, true)), Terms{"P100000000000\001"});
  EXPECT_EQ(of_field(array_of(kFieldTermsMax + 1, true)), Terms{""});
}

}  // namespace
}  // namespace dynakv
