#include "env/posix/sockets/token.h"

#include <sys/stat.h>

#include <catch2/catch.hpp>

#include "env/posix/network/posix_network.h"
#include "env/posix/posix_world.h"
#include "env/posix/sockets/key_keeper.h"
#include "env/posix/sockets/key_report.h"
#include "env/posix/system/whole_file.h"
#include "tests/unit/lib/env/posix/real_world.h"

namespace mendfs::token_test {

using namespace std::chrono_literals;

const SharedSecret kOld = secret_from(std::string(kKeySize, 'o'));
const SharedSecret kNew = secret_from(std::string(kKeySize, 'n'));
const KeyLines kOnlyOld{{kOld}, false};
const KeyLines kBoth{{kOld, kNew}, true};

struct Echo final : ConnectionHandler {
  Task<HttpReply> on_request(HttpRequest /*request*/) override {
    ++count;
    co_return HttpReply();
  }
  Task<void> on_stream(std::shared_ptr<FrameStream> stream) override { (void)co_await stream->receive(); }
  int count = 0;
};

/// A server with its key in a file, and callers that show theirs by TLS.
struct KeyedServer {
  KeyedServer() { start(kOnlyOld); }
  void write_key(const KeyLines& key) const { REQUIRE(write_whole(key_file, key.text(), {.mode = 0600}).ok()); }
  void start(const KeyLines& key) {
    listener.reset();
    world.reset();
    write_key(key);
    WorldOptions options;
    options.log_level = LogLevel::Error;
    options.key_file = key_file;
    options.directory = folder.path() + "/store";
    options.takes_tokens = true;
    world = std::move(PosixWorld::make(options).value());
    listener = std::move(world->env().network.listen({"127.0.0.1", 0}, echo).value());
  }
  Result<std::string> post(Network& network, const char* target) {
    return run_to_end(world->loop(), network.post(listener->address(), target, "h2", world->loop().now() + 20s));
  }
  Result<std::string> post(const KeyLines& shown, const char* target) {
    return post(*world->network_with(shown), target);
  }
  KeyReport report() { return KeyReport::parse(post(world->env().network, kKeysTarget).value()).value(); }
  TokenRecord add_token(const SharedSecret& key) const {
    TokenRecord record{
        {listener->address(), random_secret(kTokenSize).value()}, world->loop().wall_now(), key.name, {{"m", 1}}};
    REQUIRE(TokenFolder(key_file).add(record).ok());
    return record;
  }

  TemporaryDirectory folder;
  std::string key_file = folder.path() + "/key";
  Echo echo;
  std::unique_ptr<PosixWorld> world;
  std::unique_ptr<Listener> listener;
};

TEST_CASE("a token is found among other words, and no letter of it can be mistyped", "[posix]") {
  const std::string text = Token{{"h1", 2222}, secret_from(std::string(kTokenSize, 't'))}.text();
  CHECK(Token::find_in("start mendfs-dataserver@2222\n    mend join " + text + "\r\n").value().text() == text);
  CHECK(Token::find_in(text + "\n2 hosts: 5").value().text() == text);
  for (std::size_t i = 0; i < text.size(); ++i) {
    std::string changed = text;
    changed[i] = changed[i] == '3' ? '5' : '3';
    CHECK_FALSE(Token::find_in(changed).ok());
    CHECK_FALSE(Token::find_in(text.substr(0, i)).ok());
    for (const char* gap : {" ", "\r\n  ", "\\\n"})
      CHECK(Token::find_in("`" + text.substr(0, i) + gap + text.substr(i) + "`.").value().text() == text);
  }
}

TEST_CASE("a token is valid for an hour, and for the key of its time", "[posix]") {
  const WallTime made = Duration(1000h).count();
  const TokenRecord record{{}, made, kOld.name, {}};
  CHECK(record.is_valid(made + Duration(59min).count(), kOnlyOld));
  CHECK_FALSE(record.is_valid(made + Duration(60min).count(), kOnlyOld));
  CHECK_FALSE(record.is_valid(made - Duration(2min).count(), kOnlyOld));
  CHECK_FALSE(record.is_valid(made, kBoth));
}

TEST_CASE("the new key is the last line of the file", "[posix]") {
  CHECK(KeyLines::parse(kBoth.text(), "key").value() == kBoth);
  CHECK_FALSE(KeyLines::parse(kBoth.text() + kOnlyOld.text(), "key").ok());
}

TEST_CASE_METHOD(KeyedServer, "a token fetches the key, and does nothing else", "[posix]") {
  const TokenRecord record = add_token(kOld);
  const KeyLines shown{{record.token.secret}, false};
  CHECK(Grant::parse(post(shown, kGrantTarget).value()).value().key == kOnlyOld);
  CHECK_FALSE(post(shown, "/RPC2").ok());
  CHECK_FALSE(post(shown, kKeysTarget).ok());
  auto network = world->network_with(shown);
  CHECK_FALSE(run_to_end(world->loop(), network->connect(listener->address(), world->loop().now() + 20s)).ok());
  CHECK(echo.count == 0);

  SECTION("its name is no proof") {
    const KeyLines guessed{{{record.token.secret.name, std::string(kTokenSize, 'x')}}, false};
    CHECK_FALSE(post(guessed, kGrantTarget).ok());
  }
  SECTION("once it is revoked, not even over a connection that it has") {
    REQUIRE_FALSE(post(*network, "/RPC2").ok());
    REQUIRE(TokenFolder(key_file).remove(record).ok());
    CHECK_FALSE(post(*network, kGrantTarget).ok());
    CHECK(post(shown, kGrantTarget).reason() == Reason::WrongKey);
  }
  SECTION("not from a folder in which others can make one") {
    ::chmod((key_file + ".tokens").c_str(), 0777);
    CHECK_FALSE(post(shown, kGrantTarget).ok());
  }
  SECTION("the old key does not fetch the new one") {
    write_key(kBoth);
    CHECK(report().server.has(kNew.name));
    CHECK(post(kOnlyOld, kGrantTarget).value().empty());
    CHECK_FALSE(post(shown, kGrantTarget).ok());
  }
  network.reset();
  start(kOnlyOld);
  const std::vector<TokenUse> uses = report().uses;
  REQUIRE(uses.size() == 1);
  CHECK((uses[0].host == "h2" && uses[0].token == record.token.secret.name));
}

TEST_CASE_METHOD(KeyedServer, "the old key ends with its connections, and stays ended", "[posix]") {
  write_key(kBoth);
  CHECK(report().server.keys.size() == 2);
  {
    const auto old = world->network_with(kOnlyOld);
    const auto stream = run_to_end(world->loop(), old->connect(listener->address(), world->loop().now() + 20s));
    REQUIRE(stream.ok());

    // Another process, whose file has only the new key, calls.
    const std::string other_file = folder.path() + "/other";
    REQUIRE(write_whole(other_file, kBoth.only_last().text(), {.mode = 0600}).ok());
    KeyKeeper::Options options;
    options.file = other_file;
    Access access;
    access.tls = std::make_shared<TlsContext>(Key::read(other_file).value());
    access.keeper = std::make_shared<KeyKeeper>(world->loop(), world->log(), access.tls, options);
    access.is_always_sealed = true;
    PosixNetwork other(world->loop(), world->log(), access);
    CHECK(post(other, "/RPC2").ok());

    CHECK_FALSE(run_to_end(world->loop(), (*stream)->receive()).ok());
    CHECK(read_whole(key_file).value() == kBoth.only_last().text());
  }
  start(kBoth);  // as if it could not write the file
  CHECK(post(kOnlyOld, "/RPC2").reason() == Reason::WrongKey);
  CHECK(post(kBoth, "/RPC2").ok());
}

TEST_CASE_METHOD(KeyedServer, "only who proves the new key ends the old one", "[posix]") {
  write_key(kBoth);
  KeyKeeper::Options options;
  options.file = key_file;
  const auto tls = std::make_shared<TlsContext>(Key::read(key_file).value());
  KeyKeeper keeper(world->loop(), world->log(), tls, options);
  keeper.hear("h:1 " + kNew.name, kOld.name);
  keeper.hear("h:1 " + kOld.name, kOld.name);
  keeper.hear("h:1 " + kOld.name + "," + kNew.name, kNew.name);
  keeper.hear("", kNew.name);
  CHECK(tls->key().lines() == kBoth);
  keeper.hear("h:1 " + kNew.name, kNew.name);
  CHECK(tls->key().lines() == kBoth.only_last());
}

}  // namespace mendfs::token_test
