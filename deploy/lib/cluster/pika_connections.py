"""Opens Pika connections to nodes that may be killed at any moment."""

import pika


def connect(parameters: pika.connection.Parameters) -> pika.BlockingConnection:
    """Pika raises ValueError if the connection is reset just after the TCP handshake. This function
    raises AMQPConnectionError instead, as Pika does for a reset at any other time."""
    try:
        return pika.BlockingConnection(parameters)
    except ValueError as why:
        if isinstance(why.__context__, OSError):
            raise pika.exceptions.AMQPConnectionError(why.__context__) from None
        raise
