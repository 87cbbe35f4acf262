"""agent.py -- drives a client's agent: a small program that uses the client. It reads one
JSON request per line, and writes one JSON response per line.

  {"op": "produce", "topic": T, "acks": "0"|"1"|"all", "codec": C, "records": [{"p", "k", "v", "h", "t"}]}
      -> {"results": [{"p": partition, "o": offset} | {"error": NAME}]}   (p null: the partitioner's choice)
  {"op": "consume", "topics": {T: [count of partition 0, ...]}, "timeout_ms": N}
      -> {"records": {T: [{"p", "o", "k", "v", "h", "t"}]}, "ends": {T: [end offset, ...]}}
  {"op": "group", "group": G, "topic": T, "count": N, "timeout_ms": N}
      -> {"values": [...]}   (joins the group, reads N records, commits, and leaves)
  {"op": "member", "group": G, "topic": T, "out": FILE, "until": FILE}
      -> {}   (a member until the "until" file exists; appends "partition offset value" to "out" for each record, then commits)
      Both with "protocol": "consumer" where the client has it (KIP-848); without it, the classic protocol.
  {"op": "tail", "topic": T, "rack": R, "out": FILE, "until": FILE}
      -> {}   (reads partition 0 from offset 0 with that client.rack, and never resets; appends "offset value" to "out")

Keys, values and the values of headers are null or base64.

Transactions use plain text, and topics with one partition. An agent has one transactional producer.

  {"op": "init", "id": TRANSACTIONAL_ID}   (replaces the producer)
  {"op": "begin"}, {"op": "commit"}, {"op": "abort"}
  {"op": "send", "topic": T, "value": V}   (waits for the acknowledgement)
  {"op": "read", "topic": T, "isolation": "read_committed"|"read_uncommitted", "count": N}
      -> {"values": [...]}   (N records from the start, and any others that follow within 200 ms)
  {"op": "copy", "group": G, "protocol": P, "topic": T, "to": T, "count": N, "commit": true|false}
      -> {"values": [...]}   (reads as a member, then writes the records and the offset in one transaction)

Requests with a login use plain text, and topics with three partitions. They make a new client, and fail with its first error.

  {"op": "secure_send", "login": L, "topic": T, "values": [...], "pause_ms": N}
      (value i goes to partition i % 3, after the acknowledgement of the one before and the pause)
  {"op": "secure_read", "login": L, "topic": T, "group": G, "count": N}
      -> {"values": [...]}   (joins the group, reads N records, commits, and leaves)

A login has "bootstrap", "ca" (a PEM file) and "mechanism". Passwords are in "user" and "password"; "delegated" says that they are a
delegation token. OAUTHBEARER uses "token", which expires at "token_end_ms". The mechanism "" is mutual TLS, with the key and the
certificate in the PEM file "identity". "properties" has the same as Java's client.properties.
"""
import base64
import json
import queue
import subprocess
import threading


class Agent:
    def __init__(self, command, environment, log):
        self.log = open(log, "ab")
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        stderr=self.log, env=environment, text=True)
        self.answers = queue.Queue()
        threading.Thread(target=self._listen, daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def _listen(self):
        for line in self.process.stdout:
            self.answers.put(line)
        self.answers.put("")

    def ask(self, seconds=60, **request):
        self.process.stdin.write(json.dumps(request) + "\n")
        self.process.stdin.flush()
        try:
            line = self.answers.get(timeout=seconds)
        except queue.Empty:
            raise TimeoutError(f"no response to {str(request)[:200]} within {seconds} s") from None
        if not line:
            raise RuntimeError(f"the agent exited; see {self.log.name}")
        response = json.loads(line)
        if "error" in response:
            raise RuntimeError(response["error"])
        return response

    def close(self):
        if self.process.poll() is None:
            self.process.stdin.close()
            try:
                self.process.wait(timeout=10)
            except subprocess.TimeoutExpired:
                self.process.kill()
                self.process.wait()
        self.log.close()


def pack(data):
    return None if data is None else base64.b64encode(data).decode()


def unpack(text):
    return None if text is None else base64.b64decode(text)
