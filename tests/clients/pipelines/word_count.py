"""word_count.py -- the test of a program that counts words and emits every new count: each word must get 1, 2, ... up to its total."""
import collections
import random

from pipelines.scenario import Output, feeding

INPUT, OUTPUT = "streams-plaintext-input", "streams-wordcount-output"  # Fixed in WordCountDemo.
PARTITIONS = 3
WORDS = [f"word{i}" for i in range(50)]


def run(scenario, command, second=None):
    """The program is killed twice, or each of two instances once. Its records have the word as key and a 64-bit count as value."""
    for topic in (INPUT, OUTPUT):
        scenario.cluster.create_topic(topic, PARTITIONS)
    program, output = scenario.start("counter", command), Output(scenario, OUTPUT)
    kills = [scenario.kill_in_transaction(victim, OUTPUT) for victim in (program, scenario.start("counter-2", second) if second else program)]
    draw = random.Random(scenario.random.random())
    with scenario.producer(INPUT) as file, feeding(file, lambda _: " ".join(draw.choices(WORDS, k=5))) as lines:
        scenario.run_faults(output.progress, *kills)

    totals = collections.Counter(word for line in lines for word in line.split())
    expected = [f"{word} {count}" for word in sorted(totals) for count in range(1, totals[word] + 1)]
    output.wait_for_count(len(expected))
    scenario.wait_until_stable(OUTPUT, PARTITIONS)
    found = scenario.read(OUTPUT, "-s", "value=>q", "-f", "%k %s\\n")
    scenario.check_same("every count appears once and in order", expected, sorted(found, key=lambda line: line.split()[0]))
    return program
