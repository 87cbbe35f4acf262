"""flink.py -- a Flink job with an EXACTLY_ONCE sink. After each kill it is restored from its last checkpoint."""
from pipelines import word_count


def run(scenario, java, naming):
    """naming is the sink's TransactionNamingStrategy, which decides how it finds the transactions that a killed job left open."""
    checkpoints = scenario.work / "checkpoints"

    def command():
        complete = sorted(checkpoints.glob("*/chk-*/_metadata"), key=lambda path: int(path.parent.name.removeprefix("chk-")))
        return [*scenario.private_tmp(java), "pipelines.FlinkWordCount", scenario.cluster.bootstrap, word_count.INPUT, word_count.OUTPUT,
                naming, checkpoints.as_uri(), *(path.parent.as_uri() for path in complete[-1:])]

    program = word_count.run(scenario, command)
    scenario.claims.equal("the job was restored from a checkpoint twice", 2, program.output().count("restoring from"))
