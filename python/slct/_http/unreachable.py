"""Says why a connection has failed, and what to do about it."""

import errno
import ssl

from .._errors import SlctError, main_error
from .failover import Failed

# The codes X509_V_ERR_* of OpenSSL.
_UNKNOWN_ISSUER = (2, 18, 19, 20, 21)
_WRONG_TIME = (9, 10)
_WRONG_HOST = (62, 64)
_ONLY_IF_STRICT = range(80, 94)


def unreachable(endpoint: str, error: BaseException, authority: str | None) -> Failed:
    """Keeps only the text of the error, because httpx attaches the request, which has the token."""
    message = f"{endpoint} cannot be reached: {str(error) or type(error).__name__}"
    cause: BaseException | None = error
    while cause is not None:
        cause = main_error(cause)
        if isinstance(cause, OSError) and cause.errno == errno.EMFILE:
            advice = "This process has too many open files. Raise `ulimit -n`, or let fewer calls wait at once"
            return Failed(SlctError("unreachable", f"{message}. {advice}"))
        if isinstance(cause, ssl.SSLCertVerificationError):
            advice = _certificate_advice(getattr(cause, "verify_code", 0), authority)
            return Failed(SlctError("unreachable", f"{message}. {advice}"), is_lasting=True)
        cause = cause.__cause__ or cause.__context__
    return Failed(SlctError("unreachable", message))


def not_running(endpoint: str) -> Failed:
    return Failed(SlctError("unreachable", f"{endpoint} cannot be reached: the embedded node has stopped"))


def _certificate_advice(code: int, authority: str | None) -> str:
    if code in _UNKNOWN_ISSUER and authority is None:
        return "For a private certificate authority, give its file as `verify`"
    if code in _UNKNOWN_ISSUER:
        return f"No authority in `{authority}` has signed the certificate, or an intermediate certificate is missing"
    if code in _WRONG_TIME:
        return "Renew the certificate, or correct the clock of this machine"
    if code in _WRONG_HOST:
        return "Use an endpoint with a host that the certificate names"
    if code in _ONLY_IF_STRICT:
        return (
            "Python 3.13 and later check certificates strictly. Issue a certificate without this defect, "
            "or set `verify` to an ssl.SSLContext without ssl.VERIFY_X509_STRICT"
        )
    return "Check the certificates of the node and of its authority"
