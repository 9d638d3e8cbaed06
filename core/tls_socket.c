/* Lets OpenSSL make the system calls. See tls_socket.h. */
#include "core/tls_socket.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include "core/error.h"

bool gf_tls_socket_attach(SSL *ssl, int handle)
{
    bool is_attached = BIO_socket_nbio(handle, 1) && SSL_set_fd(ssl, handle);

    ERR_clear_error();
    return is_attached;
}

/* OpenSSL wants an unfinished write repeated with the same arguments, and the next signal is. */
void gf_tls_socket_signal(SSL *ssl)
{
    static const char byte = 'B';

    if (SSL_write(ssl, &byte, 1) <= 0)
        ERR_clear_error();
}

int gf_tls_socket_drain(SSL *ssl, int count_max)
{
    int count = 0;
    int result = 1;
    char byte;

    while (count < count_max && (result = SSL_read(ssl, &byte, 1)) > 0)
        count++;
    if (result > 0 || SSL_get_error(ssl, result) == SSL_ERROR_WANT_READ)
        return count;
    ERR_clear_error();
    return GF_EIO;
}

void gf_tls_socket_destroy(SSL *ssl)
{
    SSL_free(ssl);
}
