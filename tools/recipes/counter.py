"""A counter that many clients can increment."""

from cluster import execute

if __name__ == "__main__":
    execute({}, ["SET", "visits", 0])
    reply = execute({}, ["INCRBY", "visits", 5])
    print(reply and reply[0])  # [5]
