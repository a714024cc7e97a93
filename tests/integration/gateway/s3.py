"""A gateway that serves S3 to one user, and how tests talk to it."""

import hashlib
import importlib.util
import os
import pathlib
import sys

# Debian installs it for its own Python alone.
if importlib.util.find_spec("boto3") is None and sys.executable != "/usr/bin/python3":
    os.execv("/usr/bin/python3", ["/usr/bin/python3", *sys.argv])

import boto3
import botocore.auth
import botocore.awsrequest
import botocore.config
import botocore.credentials
import botocore.exceptions

from gateway import WithGateway

# Clients must not look for keys or settings anywhere.
os.environ.update(AWS_EC2_METADATA_DISABLED="true", AWS_CONFIG_FILE=os.devnull, AWS_SHARED_CREDENTIALS_FILE=os.devnull)
os.environ.pop("AWS_CA_BUNDLE", None)


class WithS3(WithGateway):
    """`s3` is a client of the user ann, who has the bucket "box". In the mount, that is `box`."""

    def setUp(self):
        if "4294967295" not in pathlib.Path("/proc/self/uid_map").read_text():
            self.skipTest("needs root, to use the files of another user")
        self.system = self.cluster()
        self.mnt = self.system.mnt
        self.ann = self.add_user("ann", "--home", "/ann", "--uid", 1234)
        self.gateway, self.port = self.start_s3("gateway")
        self.s3 = self.client(self.port)
        self.s3.create_bucket(Bucket="box")
        self.box = self.mnt / "ann" / "box"

    def start_s3(self, name, *options):
        port = self.system.ports.take()
        return self.start_gateway("--s3", port, *options, name=name), port

    def client(self, port, user=None, host="http://127.0.0.1", **options):
        user = user or self.ann
        config = botocore.config.Config(signature_version="s3v4", retries={"max_attempts": 0}, proxies={},
                                        s3={"addressing_style": "path"})
        client = boto3.client("s3", "us-east-1", endpoint_url=f"{host}:{port}", aws_access_key_id=user["access_key"],
                              aws_secret_access_key=user["secret_key"], config=config, **options)
        self.addCleanup(client.close)
        return client

    def store(self, key, content=b"", **options):
        return self.s3.put_object(Bucket="box", Key=key, Body=content, **options)["ETag"]

    def read(self, key, **options):
        return self.s3.get_object(Bucket="box", Key=key, **options)["Body"].read()

    def head(self, key, **options):
        return self.s3.head_object(Bucket="box", Key=key, **options)

    def refused(self, operation, *arguments, **options):
        """The code of the error."""
        with self.assertRaises(botocore.exceptions.ClientError) as caught:
            operation(*arguments, **options)
        return caught.exception.response["Error"]["Code"]

    def signed(self, method, target, body=b"", headers=None, port=None, user=None):
        """The fields of a signed request."""
        user = user or self.ann
        headers = {"x-amz-content-sha256": hashlib.sha256(body).hexdigest(), **(headers or {})}
        request = botocore.awsrequest.AWSRequest(method, f"http://127.0.0.1:{port or self.port}{target}", headers)
        signer = botocore.auth.S3SigV4Auth(
            botocore.credentials.Credentials(user["access_key"], user["secret_key"]), "s3", "us-east-1")
        signer.payload = lambda _: headers["x-amz-content-sha256"]
        signer.add_auth(request)
        return dict(request.headers)

    def ask(self, method, target, body=b"", headers=None, port=None):
        """Sends what no client would. The status and, of an error, its code; else the ETag."""
        fields = self.signed(method, target, body, headers, port)
        status, fields, content = self.gateway.ask(method, target, body, fields, port or self.port)
        code = content.partition(b"<Code>")[2].partition(b"<")[0].decode(errors="replace")
        return status, code if status >= 400 else fields.get("etag")

    def tree(self):
        return sorted(str(path.relative_to(self.box)) for path in self.box.rglob("*"))
