#include "tests/sim/raft/group/sim_wire.h"

#include <deque>

#include "env/future.h"
#include "protocol/control/control_call.h"
#include "rpc/xml.h"
#include "tests/sim/raft/group/sim_member.h"

namespace mendfs::sim {

class SimWire::Stream final : public FrameStream {
 public:
  Stream(SimWire& wire, Host other) : wire_(wire), other_(other), news_(wire.loop_) {}

  void send(Frame frame) override {
    if (!is_closed_) wire_.group_.send(wire_.host_, other_, std::move(frame.header));
  }
  std::size_t unsent_size() const override { return 0; }
  Task<Result<Frame>> receive() override {
    while (!is_closed_ && arrived_.empty()) (void)co_await news_.next();
    if (is_closed_) co_return Error{ErrorCode::Unavailable, "the connection is closed"};
    Frame frame;
    frame.header = std::move(arrived_.front());
    arrived_.pop_front();
    co_return frame;
  }
  void close() override {
    is_closed_ = true;
    news_.notify_all();
  }
  bool closed() const override { return is_closed_; }

  void deliver(std::string header) {
    arrived_.push_back(std::move(header));
    news_.notify_all();
  }

 private:
  SimWire& wire_;
  Host other_;
  std::deque<std::string> arrived_;
  bool is_closed_ = false;
  Signal news_;
};

Result<std::unique_ptr<Listener>> SimWire::listen(const Address& /*address*/, ConnectionHandler& /*handler*/) {
  return Error{ErrorCode::Unavailable, "a member does not listen by itself"};
}

Task<Result<std::string>> SimWire::post(Address server, std::string /*target*/, std::string /*body*/,
                                        Time /*deadline*/) {
  const SimMember* other = group_.member(SimGroup::host_at(server));
  if (other == nullptr) co_return Error{ErrorCode::Unavailable, "nobody answers"};
  const Result<raft::Introduction> introduction = other->introduce();
  co_return rpc::write_reply(rpc::Value(rpc::Bytes{protocol::pack_control_reply(introduction)}));
}

Task<Result<std::shared_ptr<FrameStream>>> SimWire::connect(Address server, Time /*deadline*/) {
  const Host other = SimGroup::host_at(server);
  streams_[other] = std::make_shared<Stream>(*this, other);
  co_return std::shared_ptr<FrameStream>(streams_[other]);
}

std::shared_ptr<FrameStream> SimWire::deliver(Host from, std::string header) {
  std::shared_ptr<Stream>& stream = streams_[from];
  const bool is_new = !stream || stream->closed();
  if (is_new) stream = std::make_shared<Stream>(*this, from);
  stream->deliver(std::move(header));
  return is_new ? stream : nullptr;
}

}  // namespace mendfs::sim
