"""The exceptions of this package."""


class Error(Exception):
    """A request has failed, after all retries that the client makes by itself."""

    retryable: bool = False
    """Whether the same request may succeed later."""

    may_have_happened: bool = False
    """Whether it may have been done all the same. Then a new append may double its entry."""

    has_happened: bool = False
    """Whether a proposed command is known to be in the log, so that only its output is missing."""

    _number: int = 0

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Error):
            return NotImplemented
        return self._value() == other._value()

    def __hash__(self) -> int:
        return hash((type(self), self._number))

    def _value(self) -> tuple[object, ...]:
        return type(self), self.args, self.retryable, self.may_have_happened, self._number


class Unavailable(Error):
    """No node or no leader has answered in time, or the disk is full."""


class Forbidden(Error):
    """The log does not know this client, or does not allow the request."""


class Damaged(Error):
    """An entry is damaged on every node that was asked."""


class Conflict(Error):
    """Somebody has appended since `expect_end`. Nothing was written."""

    @property
    def end(self) -> int:
        """Where the log ended."""
        return self._number


class Trimmed(Error):
    """The offset lies before the start of the log."""

    @property
    def start(self) -> int:
        """Where the log starts."""
        return self._number


class Overtaken(Error):
    """Another process has appended under this name meanwhile. Nothing was written."""

    @property
    def last(self) -> int:
        """The position after which to continue."""
        return self._number
