#include "env/posix/sockets/key.h"

#include <sys/stat.h>

#include <catch2/catch.hpp>
#include <fstream>

#include "env/guests.h"
#include "env/posix/network/posix_network.h"
#include "tests/unit/lib/env/posix/real_world.h"
#include "tests/unit/lib/env/posix/relay.h"

namespace mendfs {
namespace {

using namespace std::chrono_literals;

const std::string kOne = std::string(64, '1');
const std::string kTwo = std::string(64, '2');

struct KeyFiles {
  Result<Key> read(const std::string& content, mode_t mode = 0600) {
    const std::string file = directory.path() + "/key";
    std::ofstream(file) << content;
    ::chmod(file.c_str(), mode);
    return Key::read(file);
  }
  Access access(const std::string& content) {
    Access made;
    made.tls = std::make_shared<TlsContext>(read(content).value());
    return made;
  }
  TemporaryDirectory directory;
};

/// Answers with the body that came, and says what the caller might do.
class Server final : public ConnectionHandler, public GuestHandler {
 public:
  Task<HttpReply> on_request(HttpRequest request) override { return on_guest(std::move(request), Rights::All); }
  Task<HttpReply> on_guest(HttpRequest request, Rights rights) override {
    last_rights = rights;
    HttpReply reply;
    reply.body = std::move(request.body);
    co_return reply;
  }
  Task<void> on_stream(std::shared_ptr<FrameStream> stream) override {
    while (true) {
      Result<Frame> frame = co_await stream->receive();
      if (!frame.ok()) co_return;
      stream->send(std::move(*frame));
    }
  }
  std::optional<Rights> last_rights;
};

struct KeyFixture : KeyFiles {
  PosixLoop loop;
  std::unique_ptr<Logger> log = quiet_log();
  Server server;

  Result<std::string> post(PosixNetwork& client, std::uint16_t port, std::string body = "hello") {
    const Address address{"127.0.0.1", port};
    Result<std::string> answer = run_to_end(loop, client.post(address, "/RPC2", std::move(body), loop.now() + 20s));
    if (!answer.ok()) UNSCOPED_INFO(answer.error().message);
    return answer;
  }
  std::unique_ptr<Listener> listen(PosixNetwork& network, std::uint16_t port = 0) {
    return std::move(network.listen({"127.0.0.1", port}, server).value());
  }
};

TEST_CASE_METHOD(KeyFiles, "a key is a file that others cannot read", "[posix]") {
  CHECK(read(kOne + "\n").value().secrets().size() == 1);
  CHECK(read("# the new one comes first\n" + kTwo + "\n" + kOne).value().secrets().size() == 2);
  CHECK(read("").error().message.find("has no key: copy the file") != std::string::npos);
  CHECK(read(kOne + "\nsecret\n").error().message.starts_with("line 2 of "));
  for (const char* wrong : {"", "secret"}) CHECK(read(wrong).error().message.find('>') == std::string::npos);
  for (const std::string& saved : {kOne + "\r\n", "\xEF\xBB\xBF" + kOne, " " + kOne + " \n\n", kOne + " # of May"})
    CHECK(read(saved).value().secrets().at(0).bytes == std::string(32, '\x11'));
  CHECK(Key::read(directory.path()).error().message.find("cannot be read") != std::string::npos);
  CHECK(read(std::string(64, 'g')).code() == ErrorCode::InvalidArgument);
  CHECK(read(kOne, 0644).error().message.find("chmod o=") != std::string::npos);
  CHECK(Key::read(directory.path() + "/none").error().message.find("No such file") != std::string::npos);
}

TEST_CASE_METHOD(KeyFiles, "whoever can read the key's file may do everything", "[posix]") {
  const uid_t stranger = 4'000'000;
  const gid_t group = ::getegid();
  const Key own = read(kOne, 0600).value();
  CHECK(own.is_for({0, {}}));
  CHECK(own.is_for({::geteuid(), {}}));
  CHECK_FALSE(own.is_for({stranger, {group}}));
  CHECK_FALSE(read(kOne, 0640).value().is_for({stranger, {group}}));  // its folder is closed
  ::chmod(directory.path().c_str(), 0711);
  const Key shared = read(kOne, 0640).value();
  CHECK(shared.is_for({stranger, {7, group}}));
  CHECK_FALSE(shared.is_for({stranger, {4'000'001}}));
}

TEST_CASE_METHOD(KeyFixture, "with the same key all goes sealed, in pieces of every size", "[posix]") {
  PosixNetwork there(loop, *log, access(kOne));
  PosixNetwork here(loop, *log, access(kOne));
  const auto listener = listen(there);
  Relay relay(listener->address().port);
  const std::string secret = "nobody reads this";
  for (const std::size_t size : {0, 1, 16'384, 100'000, 5'000'000}) {
    const std::string body = secret + std::string(size, 'x');
    const Result<std::string> answer = post(here, relay.port(), body);
    REQUIRE(answer.ok());
    const bool is_same = *answer == body;
    CHECK(is_same);
  }
  CHECK(server.last_rights == Rights::All);

  const auto connected = run_to_end(loop, here.connect({"127.0.0.1", relay.port()}, loop.now() + 20s));
  REQUIRE(connected.ok());
  FrameStream& stream = **connected;
  const std::vector<std::size_t> sizes{0, 1, 511, 16'384, 70'000, kFrameDataSizeMax, 12};
  for (const std::size_t size : sizes) {
    Buffer data = Buffer::allocate(size);
    for (std::size_t i = 0; i < size; ++i) data.writable()[i] = static_cast<std::byte>(i * 7 + i / 251);
    Frame frame;
    frame.header = secret;
    frame.data = {data.slice(0, size / 3), data.slice(size / 3, size - size / 3)};
    stream.send(std::move(frame));
  }
  for (const std::size_t size : sizes) {
    const Result<Frame> frame = run_to_end(loop, stream.receive());
    REQUIRE(frame.ok());
    CHECK(frame->header == secret);
    REQUIRE(frame->data_size() == size);
    bool is_same = true;
    for (std::size_t i = 0; i < size; ++i)
      is_same = is_same && frame->data[0].data()[i] == static_cast<std::byte>(i * 7 + i / 251);
    CHECK(is_same);
  }
  const std::string seen = relay.seen();
  CHECK(seen.size() > 2 * kFrameDataSizeMax);
  CHECK(seen.find(secret) == std::string::npos);
  connected->get()->close();
}

TEST_CASE_METHOD(KeyFixture, "a key is changed without a break: servers take several", "[posix]") {
  PosixNetwork there(loop, *log, access(kTwo + "\n" + kOne));
  const auto listener = listen(there);
  Relay relay(listener->address().port);
  for (const std::string& key : {kOne, kTwo}) {
    PosixNetwork here(loop, *log, access(key));
    CHECK(post(here, relay.port()).ok());
  }
}

TEST_CASE_METHOD(KeyFixture, "who has another key, or none, hears what to do", "[posix]") {
  PosixNetwork with_one(loop, *log, access(kOne));
  PosixNetwork with_two(loop, *log, access(kTwo));
  PosixNetwork without(loop, *log);
  SECTION("two keys") {
    const auto listener = listen(with_one);
    Relay relay(listener->address().port);
    const Result<std::string> answer = post(with_two, relay.port());
    REQUIRE(answer.code() == ErrorCode::Unavailable);
    CHECK(answer.error().message.find("it has another key") != std::string::npos);
    CHECK(run_to_end(loop, with_two.connect({"127.0.0.1", relay.port()}, loop.now() + 20s)).code() ==
          ErrorCode::Unavailable);
  }
  SECTION("a server without one") {
    const auto listener = listen(without);
    Relay relay(listener->address().port);
    const Result<std::string> answer = post(with_one, relay.port());
    REQUIRE(answer.code() == ErrorCode::Unavailable);
    CHECK(answer.error().message.find("it uses no key") != std::string::npos);
  }
  CHECK_FALSE(server.last_rights);
}

TEST_CASE_METHOD(KeyFixture, "within a machine the user counts, and the connection stays plain", "[posix]") {
  PosixNetwork there(loop, *log, access(kOne));
  PosixNetwork without(loop, *log);
  const auto listener = listen(there);
  CHECK(post(without, listener->address().port).ok());  // by the Unix socket
  CHECK(server.last_rights == Rights::All);
  server.last_rights.reset();
  Relay relay(listener->address().port);
  CHECK(post(without, relay.port()).ok());  // by TCP
  CHECK(server.last_rights == Rights::All);
}

TEST_CASE_METHOD(KeyFixture, "an open address gives everybody what is public", "[posix]") {
  const std::uint16_t free = listen(*std::make_unique<PosixNetwork>(loop, *log))->address().port;
  Access open;
  open.open_address = {"127.0.0.1", free};
  PosixNetwork there(loop, *log, open);
  PosixNetwork without(loop, *log);
  const auto listener = listen(there);
  CHECK(post(without, free).ok());
  CHECK(server.last_rights == Rights::Public);
  CHECK(run_to_end(loop, without.connect({"127.0.0.1", free}, loop.now() + 20s)).code() == ErrorCode::Malformed);
  CHECK(post(without, listener->address().port).ok());
  CHECK(server.last_rights == Rights::All);
}

TEST_CASE_METHOD(KeyFixture, "peers that prove nothing keep nobody out", "[posix]") {
  PosixNetwork there(loop, *log, access(kOne));
  PosixNetwork here(loop, *log, access(kOne));
  const auto listener = listen(there);
  Relay relay(listener->address().port);
  std::vector<FileDescriptor> silent;
  for (int i = 0; i < 2000; ++i) {
    silent.push_back(connect_to(listener->address().port));
    // The loop takes them as they come.
    if (i % 100 == 0) REQUIRE(post(here, relay.port()).ok());
  }
  // The first of them has to go, once the loop has taken enough of them.
  char byte = 0;
  const Time deadline = loop.now() + 60s;
  while (::recv(silent.front().get(), &byte, 1, MSG_DONTWAIT) != 0 && loop.now() < deadline)
    REQUIRE(post(here, relay.port()).ok());
  CHECK(loop.now() < deadline);
}

}  // namespace
}  // namespace mendfs
