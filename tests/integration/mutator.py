"""Makes requests that are nearly right: wrong in a value, in their XML, or in their HTTP. A seed decides all choices."""

import random
import re
import xmlrpc.client

EDGES = [0, 1, 2, 3, 5, 255, 256, 511, 512, 65535, 2**31 - 1, 2**31, 2**32 - 1, 2**32, 2**62, 2**63 - 1, 2**63, 2**64 - 1]
WORDS = ["", " ", "-1", "1e9", "/", "//", "/..", ":", "[::1]:1", "a" * 300, "/a" * 3000, "\u00e9", "{}", "%s%n", "\n",
         "flip", "zero", "truncate", "delete", "stale"]
MEMBERS = ["copies", "write_min", "block_size", "start", "ring", "slot_count", "copy_count", "layout", "inode"]
FIELDS = [b"Content-Length: 0", b"Content-Length: -1", b"Content-Length: 99999999999999999999", b"Host: other",
          b"Transfer-Encoding: chunked", b"Transfer-Encoding: gzip, chunked", b"Expect: 100-continue", b" folded",
          b"Connection: Upgrade\r\nUpgrade: mendfs", b"Connection: " + b"," * 900, b"A: " + b"v" * 20000, b": ",
          b"A:\x00"]
TAGS = [b"<nil/>", b"<i8>9223372036854775807</i8>", b"<double>1e999</double>", b"<base64>====</base64>", b"&#0;",
        b"<dateTime.iso8601>1</dateTime.iso8601>", b"<array><data><value>" * 200, b"<struct><member/></struct>",
        b"<![CDATA[", b"&#x1F600;", b"\xed\xa0\x80", b"<value/>", b"<params/>", b"<boolean>2</boolean>",
        b"<a>" * 1_000_000, b"<value/>" * 200_000]


def post(body):
    return b"POST /RPC2 HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%b" % (len(body), body)


def call(method, parameters):
    return xmlrpc.client.dumps(tuple(parameters), method).encode()


class Mutator:
    def __init__(self, seed, known):
        """`known`: strings that mean something to the servers, such as paths and addresses."""
        self.random = random.Random(seed)
        self.known = known

    def value(self, kind, depth=0):
        """Mostly of this type of XML-RPC."""
        pick = self.random.choice
        if self.random.random() < 0.1:
            kind = pick(["int", "string", "base64", "boolean", "double", "array", "struct"])
        count = self.random.randrange(4) if depth < 3 else 0
        if kind in ("int", "i8"):
            return pick([-1, -2**31, *(number for number in EDGES if number < 2**31)])
        if kind == "string":
            return pick(pick([self.known, self.known, WORDS, [str(number) for number in EDGES]]))
        if kind == "base64":
            return self.random.randbytes(pick([0, 1, 512, 513]))
        if kind == "array":
            return [self.value(pick(["string", "int"]), depth + 1) for _ in range(count)]
        if kind == "struct":
            return {pick(MEMBERS): self.value("int", depth + 1) for _ in range(count)}
        return pick([True, False]) if kind == "boolean" else pick([0.0, -1.5, 1e300])

    def packed(self, seed):
        """Mostly of the same length, so that it can be unpacked."""
        data = bytearray(seed)
        for _ in range(self.random.randrange(1, 4)):
            size = self.random.choice([1, 1, 4, 8])
            at = self.random.randrange(max(1, len(data) - size + 1))
            data[at:at + size] = (self.random.choice(EDGES) % 256**size).to_bytes(size, "little")
        return bytes(data) if self.random.random() < 0.9 else self.damaged(data)

    def damaged(self, seed):
        data = bytearray(seed)
        for _ in range(self.random.randrange(1, 4)):
            at = self.random.randrange(len(data) + 1)
            end = at + self.random.choice([0, 1, 1, 8, len(data)])
            data[at:end] = self.random.choice([b"", self.random.randbytes(1), data[at:end] * 3, b"\r\n", b"\0"])
        return bytes(data)

    def xml(self, body):
        at = self.random.choice([tag.end() for tag in re.finditer(b">", body)])
        return self.random.choice([body[:at] + self.random.choice(TAGS) + body[at:], self.damaged(body)])

    def http(self, request):
        head, _, body = request.partition(b"\r\n\r\n")
        with_field = b"%b\r\n%b\r\n\r\n%b" % (head, self.random.choice(FIELDS), body)
        chunked = b"%b\r\n\r\n%x;a=b\r\n%b\r\n0\r\n%b\r\n\r\n" % (
            re.sub(rb"Content-Length: \d+", b"Transfer-Encoding: chunked", head), len(body), body,
            self.random.choice(FIELDS))
        return self.random.choice([with_field, chunked, self.damaged(chunked), self.damaged(request), request * 2,
                                   self.damaged(head) + b"\r\n\r\n" + body, request.replace(b"HTTP/1.1", b"HTTP/1.0")])

    def pieces(self, request):
        cuts = sorted(self.random.randrange(len(request) + 1) for _ in range(self.random.choice([0, 0, 1, 5])))
        return [request[begin:end] for begin, end in zip([0, *cuts], [*cuts, len(request)])]
