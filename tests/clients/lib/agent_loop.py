"""agent_loop.py -- the request loop of agents in Python. See agent.py for the requests."""
import json
import sys
import traceback


def serve(operations, transactions=None):
    """Requests that are not in operations go to the method of that name in transactions."""
    for line in sys.stdin:
        request = json.loads(line)
        try:
            name = request.pop("op")
            response = (operations.get(name) or getattr(transactions, name))(**request) or {}
        except Exception as error:  # Returned to the caller.
            traceback.print_exc()
            response = {"error": f"{type(error).__name__}: {error}"}
        print(json.dumps(response), flush=True)
