"""agent_loop.py -- the loop of an agent that is written in Python: see agent.py for what it is asked."""
import json
import sys
import traceback


def serve(operations, transactions=None):
    """Requests that are not in operations go to the method of that name in transactions."""
    for line in sys.stdin:
        request = json.loads(line)
        try:
            name = request.pop("op")
            answer = (operations.get(name) or getattr(transactions, name))(**request) or {}
        except Exception as error:  # told to the one who asked
            traceback.print_exc()
            answer = {"error": f"{type(error).__name__}: {error}"}
        print(json.dumps(answer), flush=True)
