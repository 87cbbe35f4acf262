"""transactions_tool.py -- Apache's kafka-transactions, on an open transaction and on a hanging one."""
import time

from lib import wire
from lib.cluster import Cluster, free_port, wait_for
from tools import Tools

TOPIC = "tool-txn"
PARTITION = ("--topic", TOPIC, "--partition", "0")
HOUR_MS = 3_600_000


def table(tools, columns, *args):
    """Runs the tool and returns these columns of each row."""
    head, *rows = ([cell.strip() for cell in line.split("\t")] for line in tools.run("TransactionsCommand", *args).splitlines())
    return [[row[head.index(column)] for column in columns.split()] for row in rows]


def read_committed(agent, count):
    return agent.ask(op="read", topic=TOPIC, isolation="read_committed", count=count)["values"]


def open_transaction(tools, agent):
    equal = tools.claims.equal
    tools.cluster.create_topic(TOPIC, 1)

    def begin(id):
        agent.ask(op="init", id=id)
        agent.ask(op="begin")
        agent.ask(op="send", topic=TOPIC, value=id)

    begin("tool-done")
    agent.ask(op="commit")
    read_committed(agent, 1)  # The marker has offset 1.
    begin("tool-open")
    columns = "TransactionalId TransactionState ProducerId Coordinator"

    def listed():
        rows = sorted(table(tools, columns, "list", "--transactional-id-pattern", "tool-.*"))
        return all(row[1] != "PrepareCommit" for row in rows) and rows

    done, ongoing = wait_for("the commit is complete", listed)
    equal("list shows the states", [["tool-done", "CompleteCommit"], ["tool-open", "Ongoing"]], [done[:2], ongoing[:2]])
    equal("describe shows the producer, the coordinator, the timeout and the partitions", [[*ongoing, "600000", f"{TOPIC}-0"]],
          table(tools, "TransactionalId TransactionState ProducerId CoordinatorId TransactionTimeoutMs TopicPartitions",
                "describe", "--transactional-id", "tool-open"))
    equal("describe-producers shows where the open transaction starts", {done[2]: "None", ongoing[2]: "2"},
          dict(table(tools, "ProducerId CurrentTransactionStartOffset", "describe-producers", *PARTITION)))
    equal("find-hanging ignores a transaction that its coordinator knows", [],
          table(tools, "ProducerId", "find-hanging", *PARTITION, "--max-transaction-timeout", "0"))
    tools.run("TransactionsCommand", "forceTerminateTransaction", "--transactionalId", "tool-open")
    begin("tool-later")
    agent.ask(op="commit")
    equal("forceTerminateTransaction aborts the transaction", ["tool-done", "tool-later"], read_committed(agent, 2))


def hanging_transaction(tools, agent):
    """A batch that no coordinator knows, followed by a plain one."""
    equal = tools.claims.equal
    tools.cluster.create_topic(TOPIC, 1, replicas=1)
    broker, then_ms = tools.cluster.bootstrap, int(time.time() * 1000) - HOUR_MS
    hanging = wire.batch([b"hanging"], then_ms, transaction=(4711, 3))
    equal("without verification, a stray transactional batch is accepted", [(0, 0), (0, 1)],
          [wire.produce(broker, TOPIC, 0, -1, hanging, transactional_id="stray"),
           wire.produce(broker, TOPIC, 0, -1, wire.batch([b"plain"], then_ms))])
    equal("it holds back the last stable offset", 0, wire.log_end(broker, TOPIC, committed=True))
    equal("find-hanging finds it", [[TOPIC, "0", "4711", "3", "0"]],
          table(tools, "Topic Partition ProducerId ProducerEpoch StartOffset", "find-hanging", "--broker-id", "1"))
    tools.run("TransactionsCommand", "abort", *PARTITION, "--start-offset", "0")
    equal("abort releases the records behind it", ["plain"], read_committed(agent, 1))


def everything(tools, start_agent):
    with start_agent(tools.cluster) as agent:
        tools.claims.attempt("an open transaction", open_transaction, tools, agent)
    unverified = Cluster(" ".join(tools.cluster.command), tools.work / "unverified", free_port(tools.cluster.port + 10),
                         ["transaction.partition.verification.enable=false"])
    try:
        unverified.up("--brokers", "1", "--controllers", "1")
        with start_agent(unverified) as agent:
            hanging_transaction(Tools(tools.java, unverified, tools.work, tools.claims), agent)
    finally:
        unverified.down()
