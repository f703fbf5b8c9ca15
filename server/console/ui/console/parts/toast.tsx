import { type ReactNode, useEffect } from 'react';
import { sentence } from '../format';

export interface Message {
  text: string;
  failed?: boolean;
}

// Toast shows the result of the last action. A failure stays until it is closed.
export function Toast({ message, onClose }: { message: Message | null; onClose: () => void }): ReactNode {
  useEffect(() => {
    if (!message || message.failed) return;
    const timer = setTimeout(onClose, 6000);
    return () => clearTimeout(timer);
  }, [message, onClose]);
  return (
    <div className="toasts" role="status">
      {message && (
        <div className={message.failed ? 'toast failed' : 'toast'}>
          <span>{sentence(message.text)}</span>
          <button onClick={onClose}>Close</button>
        </div>
      )}
    </div>
  );
}
